package chart

import (
	"fmt"
	"image/color"
	"strings"

	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// Bar is one result in a Column. All durations are in nanoseconds.
type Bar struct {
	Tag        string      // in front of the bar, to tell it from the others in its row
	Text, Note string      // at the end of the bar; the note is smaller and below the text
	Value      float64     // the end of the bar, which begins at zero
	Fill       color.Color // nil to draw only the text and the error bar
	Low, High  float64     // the ends of an error bar, which is drawn if they differ
	Worst      bool        // draw an arrow that is longer than every bar, instead of a Value
	Alarm      bool        // the text and the note are red
	Remark     Remark
}

// A Remark follows the text of a bar, in parentheses.
type Remark struct {
	Text   string
	Strong bool
}

const remarkGap vg.Length = 6

func (r Remark) layout() (text.Style, string) {
	switch {
	case r.Text == "":
		return textStyle(rowFont, textColor), ""
	case r.Strong:
		return bold(textStyle(rowFont, Blue)), "(" + r.Text + ")"
	}
	return textStyle(detailFont+1, mutedColor), "(" + r.Text + ")"
}

// HasErrorBar reports whether Low and High are drawn.
func (b Bar) HasErrorBar() bool { return b.Low != b.High }

func (b Bar) height() vg.Length {
	if b.Note != "" {
		return rowFont + 3 + detailFont
	}
	return rowFont + 3
}

func (b Bar) styles() (label, note text.Style) {
	label, note = textStyle(rowFont-1, textColor), textStyle(detailFont-1, mutedColor)
	if b.Fill != nil || b.Worst {
		label = bold(textStyle(rowFont, textColor))
	}
	switch {
	case b.Worst:
		label.Color, note.Color = color.White, color.White
	case b.Alarm:
		note = bold(note)
		label.Color, note.Color = alarmColor, alarmColor
	}
	return label, note
}

func (b Bar) draw(c draw.Canvas, s barScale, y vg.Length) {
	switch half, tip := b.height()/2-0.5, s.area.Max.X; {
	case b.Worst:
		c.FillPolygon(Vermillion, []vg.Point{
			{X: s.x(0), Y: y - half}, {X: tip - 8, Y: y - half}, {X: tip, Y: y},
			{X: tip - 8, Y: y + half}, {X: s.x(0), Y: y + half},
		})
	case b.Fill != nil:
		fill(c, b.Fill, box(s.x(min(0, b.Value)), y-0.55*rowFont, s.x(max(0, b.Value)), y+0.55*rowFont))
	}
	if b.HasErrorBar() {
		b.drawErrorBar(c, s, y)
	}
}

// drawErrorBar ends the line with a cap, or with an arrowhead where the interval goes on beyond the axis.
func (b Bar) drawErrorBar(c draw.Canvas, s barScale, y vg.Length) {
	line := Stroke(0.9, textColor)
	c.StrokeLine2(line, s.x(b.Low), y, s.x(b.High), y)
	for _, end := range []float64{b.Low, b.High} {
		x, back := s.x(end), vg.Length(6)
		if end > s.hi {
			back = -back
		}
		if s.lo <= end && end <= s.hi {
			c.StrokeLine2(line, x, y-3, x, y+3)
		} else {
			c.FillPolygon(textColor, []vg.Point{{X: x - back/4, Y: y}, {X: x + back, Y: y - 3}, {X: x + back, Y: y + 3}})
		}
	}
}

// drawTexts writes the text, the remark and the note. It covers a limit that would cross them with the background.
func (b Bar) drawTexts(c draw.Canvas, s barScale, y vg.Length, background color.Color) {
	label, note := b.styles()
	x := s.x(max(0, b.Value, b.High)) + 4
	for _, limit := range s.limits {
		if at := s.x(limit); !b.Worst && x-2 < at && at < x+b.textWidth()+2 {
			fill(c, background, box(at-1, y-b.height()/2, at+1, y+b.height()/2))
		}
	}
	if b.Note != "" {
		y += detailFont / 2
	}
	drawTextCentered(c, label, x, y, b.Text)
	style, remark := b.Remark.layout()
	drawTextCentered(c, style, x+label.Width(b.Text)+remarkGap, y, remark)
	drawTextCentered(c, note, x, y-rowFont+1, truncate(note, b.Note, s.area.Max.X-x+1))
}

func (b Bar) textWidth() vg.Length {
	label, note := b.styles()
	width := label.Width(b.Text)
	if style, remark := b.Remark.layout(); remark != "" {
		width += remarkGap + style.Width(remark)
	}
	return max(width, note.Width(b.Note))
}

// barScale is the linear axis of a Column.
type barScale struct {
	area   vg.Rectangle
	lo, hi float64
	length vg.Length // from lo to hi
	limits []float64
}

// scaleOf returns the largest scale at which all bars fit into an area with their texts. It cuts error bars off at
// twice the longest filled bar, so that one wide interval does not shrink the bars to nothing. It includes the limits.
func scaleOf(bars []Bar, area vg.Rectangle, limits ...float64) barScale {
	s, longest := barScale{area: area, length: area.Size().X, limits: limits}, 0.0
	for _, b := range bars {
		s.lo, s.hi = min(s.lo, b.Value, b.Low), max(s.hi, b.Value, b.High)
		if b.Fill != nil {
			longest = max(longest, b.Value, -b.Value)
		}
	}
	if longest > 0 {
		s.lo, s.hi = max(s.lo, -2*longest), min(s.hi, 2*longest)
	}
	for _, limit := range limits {
		s.hi = max(s.hi, 1.05*limit)
	}
	for _, b := range bars {
		room := max(area.Size().X-b.textWidth()-4, 10)
		if end := s.x(max(0, b.Value, b.High)) - area.Min.X; end > room {
			s.length *= room / end
		}
	}
	return s
}

func (s barScale) x(ns float64) vg.Length {
	return s.area.Min.X + s.length*vg.Length((min(max(ns, s.lo), s.hi)-s.lo)/max(s.hi-s.lo, 1))
}

// draw draws the axis, without a grid, which would cross the texts.
func (s barScale) draw(c draw.Canvas) {
	line, y := Stroke(0.5, mutedColor), s.area.Min.Y
	c.StrokeLine2(line, s.x(0), y, s.x(0), s.area.Max.Y)
	if s.lo == s.hi {
		return
	}
	c.StrokeLine2(line, s.x(s.lo), y, s.x(s.hi), y)
	for _, limit := range s.limits {
		c.StrokeLine2(limitLine, s.x(limit), y, s.x(limit), s.area.Max.Y)
	}
	style := aligned(textStyle(detailFont-1, mutedColor), draw.XCenter)
	var free vg.Length
	for _, tick := range linearTicks(milliseconds)(s.lo, s.hi, max(3, int(s.length/40))) {
		if x, half := s.x(tick.Value), style.Width(tick.Label)/2; tick.Label != "" && x-half > free {
			c.StrokeLine2(line, x, y, x, y-3)
			drawText(c, style, x, y-12, tick.Label)
			free = x + half + 4
		}
	}
}

// milliseconds labels a tick in the unit of the bars' texts, which the column's title names.
func milliseconds(ns float64) string {
	if ns == 0 {
		return "0"
	}
	return strings.Replace(fmt.Sprintf("%.6g", ns/1e6), "-", "−", 1)
}
