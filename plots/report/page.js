// Column headers become buttons that sort the table.
for (const table of document.querySelectorAll("table")) {
	const heads = [...table.tHead.rows[0].cells], body = table.tBodies[0];
	if (body.rows.length < 2) continue;
	heads.forEach((head, column) => {
		const button = document.createElement("button");
		button.type = "button";
		button.append(...head.childNodes);
		head.append(button);
		button.addEventListener("click", () => {
			const down = head.getAttribute("aria-sort") === "ascending";
			heads.forEach((other) => other.removeAttribute("aria-sort"));
			head.setAttribute("aria-sort", down ? "descending" : "ascending");
			body.append(...[...body.rows].sort((a, b) => order(a.cells[column], b.cells[column], down)));
		});
	});
}

// order compares numerically if both cells have a number, otherwise as text. Cells without
// a number sort last in both directions.
function order(a, b, down) {
	const [x, y] = [a, b].map(number);
	if (isNaN(x) !== isNaN(y)) return isNaN(x) ? 1 : -1;
	const rising = x - y || a.textContent.localeCompare(b.textContent, "en", { numeric: true });
	return down ? -rising : rising;
}

// number returns the first number of a cell, with its unit: 206000 for +206 ± 5 µs.
// setnx is what costs are compared with, so its own latency counts as 0.
function number(cell) {
	if (cell.tagName === "TH") return NaN; // a name
	if (/^baseline/.test(cell.textContent)) return 0;
	const [, digits, unit] = cell.textContent.match(/(?:^| )([+-]?\d[\d.,]*)(?: ± [\d.]+)?(?: (ns|µs|ms|s)\b)?/) ?? [];
	return parseFloat(digits?.replaceAll(",", "")) * ({ µs: 1e3, ms: 1e6, s: 1e9 }[unit] ?? 1);
}

// Overflowing content must be scrollable by keyboard.
const wide = new ResizeObserver((ports) => {
	for (const { target } of ports) {
		if (target.scrollWidth > target.clientWidth) target.tabIndex = 0;
		else target.removeAttribute("tabindex");
	}
});
document.querySelectorAll(".scroll, pre").forEach((port) => wide.observe(port));
