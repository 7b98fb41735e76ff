"""Draws the two charts of the Benchmarks page as SVG."""

from html import escape
from math import ceil, log2

from results import Figures
from tables import number

# These two colours are safe for colour-blind readers (Okabe and Ito 2008).
BLUE: str = "#0072B2"
ORANGE: str = "#D55E00"
GREY: str = "#555555"


def text(x: float, y: float, content: str, anchor: str = "start", colour: str = "black") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" text-anchor="{anchor}" fill="{colour}">{escape(content)}</text>'


def svg(title: str, height: int, parts: list[str]) -> str:
    font = 'font-family="sans-serif" font-size="13"'
    head = [
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 900 {height}" role="img" {font}><title>{title}</title>',
        '<rect width="100%" height="100%" fill="white"/>',
        f'<text x="10" y="22" font-size="16" font-weight="bold">{title}</text>',
    ]
    return "\n".join([*head, *parts, "</svg>\n"])


def ratio_chart(rows: list[tuple[str, Figures]], notes: list[str]) -> str:
    """The axis is logarithmic, so that half as fast and twice as fast have bars of the same length."""
    left, right, top, step = 410, 860, 62, 28
    bottom = top + step * len(rows)
    lowest = -ceil(max(1, *(-log2(figures["ratio min"]) for _, figures in rows)))
    highest = ceil(max(1, *(log2(figures["ratio max"]) for _, figures in rows)))

    def x(ratio: float) -> float:
        return left + (right - left) * (log2(ratio) - lowest) / (highest - lowest)

    parts = [text(x(1) - 8, top - 12, "slower", "end", ORANGE), text(x(1) + 8, top - 12, "faster", "start", BLUE)]
    for ratio in (2.0**power for power in range(lowest, highest + 1)):
        parts.append(f'<path d="M{x(ratio):.0f} {top}V{bottom}" stroke="{"black" if ratio == 1 else "#ddd"}"/>')
        parts.append(text(x(ratio), bottom + 18, f"{ratio:g} ×", "middle"))
    for place, (label, figures) in enumerate(rows):
        y, ratio = top + step * place + step // 2, figures["ratio"]
        colour = BLUE if ratio >= 1 else ORANGE
        parts += [
            text(10, y + 4, label),
            f'<path d="M{x(1):.0f} {y}H{x(ratio):.0f}" stroke="{colour}" stroke-width="16"/>',
            f'<path d="M{x(figures["ratio min"]):.0f} {y}H{x(figures["ratio max"]):.0f}" stroke="black"/>',
            text(x(max(1, figures["ratio max"])) + 6, y + 4, number(ratio)),
        ]
    parts.append(text(right, bottom + 38, "Bars are medians. Lines span the runs.", "end"))
    parts += [text(10, bottom + 38 + 18 * place, note, colour=GREY) for place, note in enumerate(notes, start=1)]
    return svg("Throughput of Quartet, as a multiple of the other store's", bottom + 48 + 18 * len(notes), parts)


def failure_chart(figures: Figures) -> str:
    left, right, top, bottom = 70, 875, 85, 330
    series = {
        system: [(float(name.split()[-1]), count) for name, count in figures.items() if name.startswith(f"{key} at ")]
        for system, key in [("Quartet", "quartet"), ("etcd", "etcd")]
    }
    times, counts = zip(*(point for points in series.values() for point in points), strict=True)
    tick = 20 * ceil(max(counts) / 140)
    ceiling = tick * ceil(max(counts) / tick)

    def x(seconds: float) -> float:
        return left + (right - left) * (seconds - min(times)) / (max(times) - min(times))

    def y(count: float) -> float:
        return bottom - (bottom - top) * count / ceiling

    parts = [text(right, bottom + 38, "seconds since the fault", "end")]
    for count in range(0, ceiling + 1, tick):
        parts.append(f'<path d="M{left} {y(count):.0f}H{right}" stroke="#ddd"/>')
        parts.append(text(left - 6, y(count) + 4, str(count), "end"))
    seconds = range(ceil(min(times)), int(max(times)) + 1)
    parts += [text(x(second), bottom + 18, str(second), "middle") for second in seconds]
    parts.append(f'<path d="M{x(0):.0f} {top}V{bottom}" stroke="black" stroke-dasharray="2 3"/>')
    for place, ((system, points), colour) in enumerate(zip(series.items(), [BLUE, ORANGE], strict=True)):
        line = " ".join(f"{x(second):.0f},{y(count):.0f}" for second, count in points)
        parts.append(f'<polyline fill="none" stroke="{colour}" stroke-width="2" points="{line}"/>')
        parts.append(text(left + 80 * place, bottom + 38, system, "start", colour))
        pause, height = figures[f"{system.lower()} pause"], top - 36 + 20 * place
        parts.append(f'<path d="M{x(0):.0f} {height}H{x(pause):.0f}" stroke="{colour}" stroke-width="12"/>')
        parts.append(text(x(pause) + 6, height + 4, f"{system} pauses for {pause:.2f} s", "start", colour))
    return svg("Acknowledged writes in each tenth of a second", bottom + 48, parts)
