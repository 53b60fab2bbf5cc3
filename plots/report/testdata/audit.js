// Returns a list of layout and contrast problems on the current page.
(() => {
	const found = [];
	const say = (what, element) => found.push(`${what}: ${element.textContent.trim().slice(0, 60)}`);
	const root = document.documentElement;
	if (root.scrollWidth > root.clientWidth) found.push(`the page is ${root.scrollWidth} wide, and has ${root.clientWidth}`);

	const color = (text) => text.match(/[\d.]+/g).map(Number);
	const luminance = (rgb) => {
		const [r, g, b] = rgb.slice(0, 3).map((v) => ((v /= 255) <= 0.04045 ? v / 12.92 : ((v + 0.055) / 1.055) ** 2.4));
		return 0.2126 * r + 0.7152 * g + 0.0722 * b;
	};
	const contrast = (a, b) => {
		const [dark, light] = [luminance(a), luminance(b)].sort((x, y) => x - y);
		return (light + 0.05) / (dark + 0.05);
	};
	const behind = (element) => {
		for (; element; element = element.parentElement) {
			const paint = color(getComputedStyle(element).backgroundColor);
			if (paint.length < 4 || paint[3] > 0) return paint;
		}
		return [255, 255, 255];
	};
	const check = (element, text, ground) => {
		const ratio = contrast(color(text), ground);
		if (ratio < 4.5) say(`contrast ${ratio.toFixed(2)} of ${text} on ${ground}`, element);
	};

	// Page text must be fully visible or inside a scroll container.
	const scrolls = (element) => element.closest(".scroll, pre");
	const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
	for (let node; (node = texts.nextNode()); ) {
		const element = node.parentElement;
		if (!node.data.trim() || element.closest("svg, script, .skip") || !element.checkVisibility({ contentVisibilityAuto: true })) continue;
		const range = document.createRange();
		range.selectNodeContents(node);
		const box = range.getBoundingClientRect();
		if (box.width === 0) continue;
		const port = scrolls(element);
		if (port && getComputedStyle(port).overflowX === "auto") {
			if (box.right - port.getBoundingClientRect().left + port.scrollLeft > port.scrollWidth + 1) say("clipped", element);
		} else if (box.left < 0 || box.right > root.clientWidth + 1) say("beyond the page", element);
		check(element, getComputedStyle(element).color, behind(element));
	}

	// Clipped figures must show a scroll hint.
	for (const port of document.querySelectorAll("figure .scroll")) {
		const cut = port.scrollWidth > port.clientWidth && getComputedStyle(port).overflowX === "auto";
		if (cut !== (getComputedStyle(port, "::before").content !== "none")) say(cut ? "scrolls, and does not say so" : "says that it scrolls", port);
	}

	// Figure text must stay inside the figure and contrast with its background.
	for (const svg of document.querySelectorAll("figure svg")) {
		const frame = svg.getBoundingClientRect();
		const painted = [];
		for (const shape of svg.querySelectorAll("path, text")) {
			const box = shape.getBoundingClientRect();
			if (shape.tagName === "path") {
				const fill = getComputedStyle(shape).fill;
				if (fill !== "none") painted.push({ shape, box, fill: color(fill) });
				continue;
			}
			if (!shape.textContent.trim()) continue;
			if (box.left < frame.left - 1 || box.right > frame.right + 1 || box.top < frame.top - 1 || box.bottom > frame.bottom + 1) say(`clipped in a figure by ${[frame.left - box.left, box.right - frame.right, frame.top - box.top, box.bottom - frame.bottom].map(Math.round)}`, shape);
			const { a, b } = shape.getScreenCTM(); // b is nonzero if rotated
			const size = parseFloat(getComputedStyle(shape).fontSize) * Math.hypot(a, b) * 0.75;
			if (matchMedia("print").matches && size < 5.9) say(`printed in ${size.toFixed(1)} points`, shape);
			if (root.clientWidth < 1000) continue; // the colors are the same
			const x = (box.left + box.right) / 2, y = (box.top + box.bottom) / 2;
			const ground = painted.findLast(({ shape, box }) => {
				if (x < box.left || x > box.right || y < box.top || y > box.bottom) return false;
				return shape.isPointInFill(new DOMPoint(x, y).matrixTransform(shape.getScreenCTM().inverse()));
			});
			check(shape, getComputedStyle(shape).fill, ground ? ground.fill : behind(svg));
		}
	}
	return [...new Set(found)];
})();
