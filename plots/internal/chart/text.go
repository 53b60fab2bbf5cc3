package chart

import (
	"slices"
	"strings"

	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// paragraph is text that is already split into lines.
type paragraph struct {
	style text.Style
	lines []string
}

// height returns the height of the lines, with a little space below the last one.
func (p paragraph) height() vg.Length {
	return vg.Length(len(p.lines))*leading(p.style) + 1.5
}

// leading is the distance between two lines.
func leading(s text.Style) vg.Length { return s.Font.Size * 1.25 }

func heightOf(all []paragraph) (height vg.Length) {
	for _, p := range all {
		height += p.height()
	}
	return height
}

// drawParagraphs draws from the top left corner and returns the bottom Y coordinate.
func drawParagraphs(c draw.Canvas, all []paragraph, left, top vg.Length) vg.Length {
	for _, p := range all {
		for i, line := range p.lines {
			drawText(c, p.style, left, top-vg.Length(i+1)*leading(p.style)+0.25*p.style.Font.Size, line)
		}
		top -= p.height()
	}
	return top
}

// wrap breaks text into lines of at most width, splitting words that are too wide.
func wrap(style text.Style, s string, width vg.Length) paragraph {
	p := paragraph{style: style}
	current := ""
	for _, word := range words(s) {
		if joined := strings.TrimSpace(current + " " + word); style.Width(joined) <= width {
			current = joined
			continue
		}
		if current != "" {
			p.lines = append(p.lines, strings.TrimSuffix(current, " ·"))
		}
		for style.Width(word) > width {
			n := fitLen(style, word, width)
			p.lines = append(p.lines, word[:n])
			word = word[n:]
		}
		current = word
	}
	if current != "" {
		p.lines = append(p.lines, current)
	}
	return p
}

// words splits text at possible line breaks, keeping a number with its unit.
func words(s string) (all []string) {
	number := false
	for _, word := range strings.Fields(s) {
		if number {
			all[len(all)-1] += " " + word
		} else {
			all = append(all, word)
		}
		last := word[len(word)-1]
		number = last >= '0' && last <= '9'
	}
	return all
}

// fitLen returns the length in bytes of the longest prefix that fits, at least one rune.
func fitLen(style text.Style, word string, width vg.Length) int {
	n := 0
	for i, r := range word {
		end := i + len(string(r))
		if n > 0 && style.Width(word[:end]) > width {
			break
		}
		n = end
	}
	return n
}

// truncate shortens text to width, with an ellipsis.
func truncate(style text.Style, s string, width vg.Length) string {
	if style.Width(s) <= width {
		return s
	}
	return s[:fitLen(style, s, width-style.Width("…"))] + "…"
}

// drawText draws one line with its baseline at y.
func drawText(c draw.Canvas, style text.Style, x, y vg.Length, s string) {
	if s == "" {
		return
	}
	// The library puts the baseline one ascent below the anchor and then one font
	// size up. We undo that.
	c.FillText(style, vg.Point{X: x, Y: y + style.FontExtents().Ascent - style.Font.Size}, s)
}

// drawTextCentered draws one line vertically centered on y.
func drawTextCentered(c draw.Canvas, style text.Style, x, y vg.Length, s string) {
	drawText(c, style, x, y-0.34*style.Font.Size, s)
}

// spread moves positions apart, as little as possible. Neighbors are then at least
// gap apart, and all positions are between lo and hi. The order stays the same. If
// there is not enough room, the last positions are beyond hi.
func spread(want []vg.Length, gap, lo, hi vg.Length) []vg.Length {
	order := make([]int, len(want))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return int(1e3 * (want[a] - want[b])) })

	// Neighbors that are too close form a group. The group is centered on the mean
	// of the positions that its members want.
	type group struct {
		sum vg.Length // of the positions that each member wants for the first one
		n   int
	}
	first := func(g group) vg.Length {
		return max(lo, min(g.sum/vg.Length(g.n), hi-vg.Length(g.n-1)*gap))
	}
	var groups []group
	for _, i := range order {
		groups = append(groups, group{want[i], 1})
		for len(groups) > 1 {
			before, last := groups[len(groups)-2], groups[len(groups)-1]
			if first(before)+vg.Length(before.n)*gap <= first(last) {
				break
			}
			shift := vg.Length(before.n) * gap * vg.Length(last.n)
			groups = append(groups[:len(groups)-2], group{before.sum + last.sum - shift, before.n + last.n})
		}
	}
	placed := make([]vg.Length, len(want))
	rank := 0
	for _, g := range groups {
		for k := range g.n {
			placed[order[rank]] = first(g) + vg.Length(k)*gap
			rank++
		}
	}
	return placed
}
