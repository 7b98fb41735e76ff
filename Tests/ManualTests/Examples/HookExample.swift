import QuartetClient

func options(record: @escaping @Sendable (_ kind: String, Duration) -> Void) -> QuartetClient.Options {
  var options = QuartetClient.Options(name: "rota")
  options.onEvent = { event in
    guard case .call(let call) = event else { return print(event) }  // wales-1 leads wales
    record(call.kind, call.duration)
    if call.errorCode != nil { print(call) }  // put in wales: unavailable (unknown) after 1602.4 ms, 2 attempts
  }
  return options
}
