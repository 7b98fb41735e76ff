"""Formats figures as Markdown tables, and names the build of any figure that differs from the page's usual one."""

from collections import Counter
from collections.abc import Iterable, Iterator
from math import floor, log10

from results import Figures, Origin, Result


def number(value: float, digits: int = 2) -> str:
    """Rounds to significant digits, because the machine's noise makes further ones meaningless."""
    if value == 0:
        return "0"
    places = digits - 1 - floor(log10(abs(value)))
    return f"{round(value, places):,.{max(places, 0)}f}"


def with_range(figures: Figures, name: str) -> str:
    return f"{number(figures[name])} ({number(figures[f'{name} min'])} to {number(figures[f'{name} max'])})"


def goal(text: str, is_met: bool) -> str:
    return text if is_met else f"**{text}**"


class Source:
    """Gives out figures, and records the origins of those that the current row has used."""

    def __init__(self, results: dict[str, Result]) -> None:
        self.results = results
        self.usual: Origin = Counter(result.origin for result in results.values()).most_common(1)[0][0]
        self.used: list[Origin] = []

    def __getitem__(self, name: str) -> Figures:
        result = self.results[name]
        self.used.append(result.origin)
        return result.figures

    def take_origins(self, always: bool = False) -> str:
        """Describes the origins used since the last call. The text is empty if only the usual one was used."""
        origins, self.used = list(dict.fromkeys(self.used)), []
        if always:
            return "; ".join(map(str, origins))
        names = [str(origin).removesuffix(f" on {self.usual.machine}") for origin in origins]
        return "" if origins == [self.usual] else "; ".join(names)

    def table(self, headings: list[str], rows: Iterator[list[str]], names_usual_build: bool = False) -> str:
        """Each row must read its own figures from this source, which is why the rows come from an iterator."""
        noted = [(cells, self.take_origins(names_usual_build)) for cells in rows]
        notes = {note for _, note in noted}
        if len(notes) > 1:
            usual = str(self.usual).removesuffix(f" on {self.usual.machine}")
            return markdown([*headings, "measured with"], ([*cells, note or usual] for cells, note in noted))
        note = notes.pop()
        return markdown(headings, (cells for cells, _ in noted)) + (f"\n\nMeasured with {note}." if note else "")


def markdown(headings: list[str], rows: Iterable[list[str]]) -> str:
    lines = ["|" + "".join(f" {cell} |" if cell else " |" for cell in cells) for cells in [headings, *rows]]
    return "\n".join([lines[0], "|---" * len(headings) + "|", *lines[1:]])
