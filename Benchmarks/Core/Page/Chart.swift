/// A line chart as SVG. It has its own title, legend and background, so it can be a file of its own.
struct Chart {
  struct Series {
    var name: String
    var colour: String
    var isDashed: Bool = false
    /// A nil `y` leaves a gap in the line.
    var points: [(x: Double, y: Double?)]
  }

  /// A labelled position on the horizontal axis.
  struct AxisMarker {
    var x: Double
    var label: String
  }

  var title: String
  var xLabel: String
  var isLogarithmic: Bool = false
  /// The ticks of the horizontal axis. If nil, they are placed at round numbers.
  var ticks: [AxisMarker]?
  /// Vertical lines, such as faults.
  var events: [AxisMarker] = []
  var series: [Series]

  private static let width: Double = 900
  private static let left: Double = 70
  private static let right: Double = 875
  private static let top: Double = 45
  private static let bottom: Double = 290
  private static let legendTop: Double = 345
  private static let lineHeight: Double = 18

  /// Returns a colour from a palette that is safe for colour-blind readers (Okabe and Ito 2008).
  static func colour(_ number: Int) -> String {
    let colours: [String] = ["#0072B2", "#D55E00", "#009E73", "#CC79A7", "#56B4E9", "#E69F00", "#999999"]
    return colours[number % colours.count]
  }

  static func escaped(_ text: String) -> String {
    var escaped = ""
    for scalar in text.unicodeScalars {
      switch scalar {
      case "&": escaped += "&amp;"
      case "<": escaped += "&lt;"
      case ">": escaped += "&gt;"
      case "\"": escaped += "&quot;"
      default: escaped.unicodeScalars.append(scalar)
      }
    }
    return escaped
  }

  /// The chart as SVG, or nil if there is nothing to draw.
  var svg: String? {
    let xs: [Double] = series.flatMap(\.points).map(\.x) + (events + (ticks ?? [])).map(\.x)
    let ys: [Double] = series.flatMap(\.points).compactMap { drawable($0.y) }
    guard let first = xs.min(), let last = xs.max(), let least = ys.min(), let greatest = ys.max() else { return nil }
    let plane = PlotArea(
      low: min(0, first), high: last, axis: ChartAxis(least: least, greatest: greatest, isLogarithmic: isLogarithmic))
    let height: Double = Self.legendTop + Double((series.count + 1) / 2) * Self.lineHeight
    let head: [String] = [
      "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 \(Int(Self.width)) \(Int(height))\" role=\"img\" "
        + "font-family=\"sans-serif\" font-size=\"13\"><title>\(Self.escaped(title))</title>",
      "<rect width=\"100%\" height=\"100%\" fill=\"white\"/>",
      "<text x=\"10\" y=\"22\" font-size=\"16\" font-weight=\"bold\">\(Self.escaped(title))</text>",
    ]
    let parts: [[String]] = [
      head, grid(plane), series.flatMap { line($0, plane) }, eventLines(plane), legend, ["</svg>\n"],
    ]
    return parts.joined().joined(separator: "\n")
  }

  /// Maps values to positions in the picture.
  private struct PlotArea {
    let low: Double
    let high: Double
    let axis: ChartAxis

    func x(_ value: Double) -> Double { left + (high > low ? (value - low) / (high - low) : 0.5) * (right - left) }
    func y(_ value: Double) -> Double { bottom - axis.share(value) * (bottom - top) }

    var roundTicks: [AxisMarker] {
      let step: Double = ChartAxis(least: 0, greatest: high - low, isLogarithmic: false).marks[1]
      return stride(from: (low / step).rounded(.up) * step, through: high, by: step).map {
        AxisMarker(x: $0, label: number($0))
      }
    }
  }

  private func drawable(_ value: Double?) -> Double? { value.flatMap { isLogarithmic && $0 < 1e-6 ? nil : $0 } }

  private func grid(_ plane: PlotArea) -> [String] {
    var parts: [String] = []
    for mark in plane.axis.marks {
      parts.append("<path d=\"M\(Self.left) \(fixed(plane.y(mark), 1))H\(Self.right)\" stroke=\"#ddd\"/>")
      parts.append(Self.text(Self.number(mark), x: Self.left - 6, y: plane.y(mark) + 4, anchor: "end"))
    }
    for tick in ticks ?? plane.roundTicks {
      parts.append(Self.text(tick.label, x: plane.x(tick.x), y: Self.bottom + 18, anchor: "middle"))
    }
    return parts + [Self.text(xLabel, x: Self.right, y: Self.bottom + 36, anchor: "end")]
  }

  private func line(_ series: Series, _ plane: PlotArea) -> [String] {
    series.points.split { drawable($0.y) == nil }.flatMap { stretch -> [String] in
      let places: [(x: String, y: String)] = stretch.map { (fixed(plane.x($0.x), 1), fixed(plane.y($0.y ?? 0), 1)) }
      let path: String = places.map { "\($0.x),\($0.y)" }.joined(separator: " ")
      let dots: [String] = places.map { "<circle cx=\"\($0.x)\" cy=\"\($0.y)\" r=\"3\" fill=\"\(series.colour)\"/>" }
      return ["<polyline fill=\"none\" \(Self.stroke(of: series)) points=\"\(path)\"/>"]
        + (places.count <= 20 ? dots : [])
    }
  }

  private func eventLines(_ plane: PlotArea) -> [String] {
    events.enumerated().flatMap { number, event -> [String] in
      let x: Double = plane.x(event.x)
      let isOnRight: Bool = x > Self.width * 0.6
      return [
        "<path class=\"event\" d=\"M\(fixed(x, 1)) \(Self.top - 14)V\(Self.bottom)\" stroke=\"#222\" stroke-dasharray=\"2 3\"/>",
        Self.text(
          event.label, x: x + (isOnRight ? -5 : 5), y: Self.top - 4 + Double(number) * Self.lineHeight,
          anchor: isOnRight ? "end" : "start"),
      ]
    }
  }

  private var legend: [String] {
    series.enumerated().flatMap { number, series -> [String] in
      let x: Double = number % 2 == 0 ? Self.left : (Self.left + Self.right) / 2
      let y: Double = Self.legendTop + Double(number / 2) * Self.lineHeight
      return [
        "<path d=\"M\(x) \(y - 4)h24\" \(Self.stroke(of: series))/>",
        Self.text(series.name, x: x + 30, y: y, anchor: "start"),
      ]
    }
  }

  private static func stroke(of series: Series) -> String {
    "stroke=\"\(series.colour)\" stroke-width=\"2\"" + (series.isDashed ? " stroke-dasharray=\"5 4\"" : "")
  }

  private static func number(_ value: Double) -> String { abs(value) < 1_000 ? shortNumber(value) : grouped(value) }

  private static func text(_ text: String, x: Double, y: Double, anchor: String) -> String {
    "<text x=\"\(fixed(x, 1))\" y=\"\(fixed(y, 1))\" text-anchor=\"\(anchor)\">\(escaped(text))</text>"
  }
}
