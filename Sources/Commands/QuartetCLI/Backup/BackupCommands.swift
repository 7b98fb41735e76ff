/// `quartet backup …`
enum BackupCommands {
  static let spec = CommandSpec(
    "backup", "Create, list, verify and prune backups",
    discussion:
      "Every node with a [backup] table in its settings writes backups continuously. 'quartet restore' uses them.",
    examples: [
      .init("quartet backup list /mnt/backup/quartet", "Show the periods that can be restored."),
      .init("quartet backup verify /mnt/backup/quartet --key backup.key", "Test a restore."),
    ],
    children: [
      BackupCreateCommand.spec, BackupListCommand.spec, BackupVerifyCommand.spec,
      BackupPruneCommand.spec,
    ])

  static let repository = ArgumentSpec(
    "REPO", "The directory that the nodes' [backup] tables name, or a copy of it.")
}
