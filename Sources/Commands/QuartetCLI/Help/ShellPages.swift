import QuartetBase

/// Generates the man page and the bash completion script from the command tree.
struct ShellPages {
  let root: CommandSpec
  let topics: [(name: String, text: String)]

  private var commands: [HelpPage] {
    func below(_ path: [String], _ spec: CommandSpec) -> [HelpPage] {
      [HelpPage(path: path, spec: spec)] + spec.children.flatMap { below(path + [$0.name], $0) }
    }
    return below([], root)
  }

  var manual: String {
    var lines = [
      ".TH QUARTET 1 \"\" \"Quartet \(Versions.program)\"", ".ad l", ".nh", ".SH NAME", "quartet \\- \(root.summary)",
      ".SH SYNOPSIS", "quartet COMMAND [options]", ".SH OPTIONS",
    ]
    for option in CommandSpec.common { lines += Self.item(option.usage, option.doc) }
    lines.append(".SH COMMANDS")
    for page in commands {
      lines += [".SS \"\(Self.roff(page.usage))\"", Self.roff(page.spec.summary + ".")]
      for paragraph in page.spec.discussion.split(separator: "\n\n") { lines += [".PP", Self.roff(String(paragraph))] }
      for argument in page.spec.arguments { lines += Self.item(argument.name, argument.doc) }
      for option in page.spec.options where !option.isForDrills { lines += Self.item(option.usage, option.doc) }
      for example in page.spec.examples { lines += Self.item("$ \(example.command)", example.meaning) }
    }
    for topic in topics {
      lines.append(".SH \(topic.name.uppercased())")
      // roff reflows prose. An indented line is a table row, so surround it with line breaks.
      for line in topic.text.split(separator: "\n", omittingEmptySubsequences: false).map(String.init) {
        lines += line.isEmpty ? [".PP"] : line.hasPrefix(" ") ? [".br", Self.roff(line), ".br"] : [Self.roff(line)]
      }
    }
    lines += [".SH SEE ALSO", "/usr/share/doc/quartet/README.md, /usr/share/doc/quartet/cluster/RECOVERY.md"]
    return lines.joined(separator: "\n") + "\n"
  }

  private static func item(_ name: String, _ text: String) -> [String] { [".TP", "\\fB\(roff(name))\\fR", roff(text)] }

  /// Keeps hyphens and quotes as they are typed, so that commands can be copied from the page.
  private static func roff(_ text: String) -> String {
    let escapes: [Character: String] = ["\\": "\\e", "-": "\\-", "'": "\\(aq", "\"": "\\(dq", "\n": "\n\\&"]
    return "\\&" + text.map { escapes[$0] ?? String($0) }.joined()
  }

  var completions: String {
    let cases = commands.map { page in
      let children = page.spec.children.map(\.name).joined(separator: " ")
      let options = page.options.map(\.name).joined(separator: " ")
      return "    '\(page.path.map { " " + $0 }.joined())') commands='\(children)' options='\(options)' ;;"
    }
    return """
      _quartet_words() {
        case $1 in
      \(cases.joined(separator: "\n"))
          *) return 1 ;;
        esac
      }
      _quartet() {
        local path='' word commands options current=${COMP_WORDS[COMP_CWORD]}
        _quartet_words ''
        for word in "${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
          if _quartet_words "$path $word"; then path+=" $word"; fi
        done
        if [[ $current == -* ]]; then commands=$options; fi
        mapfile -t COMPREPLY < <(compgen -W "$commands" -- "$current")
      }
      complete -o default -F _quartet quartet

      """
  }
}
