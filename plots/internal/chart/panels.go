package chart

import (
	"slices"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// Panels are line charts, one below the other.
type Panels []Panel

// Panel is a line chart. The names of the lines are at their right ends.
type Panel struct {
	Title, Detail string // above the chart; the detail is less bold
	X, Y          Axis
	MinHeight     vg.Length // of the plot area
	Lines         []Line
	Marks         []Mark
	ShadeTo       float64 // if positive, X from 0 to here has a gray background
}

// Mark is a vertical line with a label above the panel.
type Mark struct {
	At           float64
	Name, Detail string
}

// Sizes of a panel, in points.
const (
	panelAxis     vg.Length = 54 // left of the data
	panelGap      vg.Length = 12 // right of a panel without names
	panelHead     vg.Length = 20
	panelMarks    vg.Length = 30 // below the title, if marks have names
	panelFoot     vg.Length = 22
	panelTitle    vg.Length = 13 // the height of the title of an axis, or of a further line of a heading
	nameGap       vg.Length = 12.5
	nameLine      vg.Length = 10 // each further line of a label
	nameKey       vg.Length = 38 // from the data to a name
	maxLabelWidth vg.Length = 200
)

// labeledLines returns the lines that have a name and at least one value.
func (p Panel) labeledLines() (named []Line) {
	for _, line := range p.Lines {
		if line.Name != "" && len(line.segments()) > 0 {
			named = append(named, line)
		}
	}
	return named
}

// gap returns the vertical space that the label of a line needs, which is that of the label with the most lines.
func (p Panel) gap() vg.Length {
	lines := 1
	for _, line := range p.labeledLines() {
		names, details := line.label()
		lines = max(lines, len(names)+len(details))
	}
	return nameGap + vg.Length(lines-1)*nameLine
}

// heading returns the lines of the title. Titles often differ only at their ends, so none is cut off.
func (p Panel) heading() []string {
	title, detail := titleStyles()
	return wrap(title, p.Title, bodyWidth-panelAxis-7-detail.Width(p.Detail))
}

func titleStyles() (title, detail text.Style) {
	return bold(textStyle(10.5, textColor)), textStyle(10.5, mutedColor)
}

func (p Panel) headerHeight() vg.Length {
	height := panelHead + vg.Length(max(len(p.heading())-1, 0))*panelTitle
	if slices.ContainsFunc(p.Marks, func(m Mark) bool { return m.Name != "" }) {
		if p.Title == "" {
			return panelMarks
		}
		return height + panelMarks
	}
	return height
}

// plotHeight returns the height of the plot area, which must fit all labels.
func (p Panel) plotHeight() vg.Length {
	return max(p.MinHeight, vg.Length(len(p.labeledLines()))*p.gap()+6)
}

func (p Panel) height() vg.Length {
	height := p.headerHeight() + p.plotHeight() + panelFoot
	if p.X.Title != "" {
		height += panelTitle
	}
	return height
}

func (p Panels) height() vg.Length {
	height := vg.Length(0)
	for _, panel := range p {
		height += panel.height()
	}
	return max(height, 2*panelHead)
}

func (p Panels) labelWidth() vg.Length {
	widest := panelGap
	for _, panel := range p {
		for _, line := range panel.labeledLines() {
			name, detail, warning := line.textStyles()
			widest = max(widest, nameKey+max(detail.Width(line.Detail), name.Width(line.Name)+4+warning.Width(line.Warning)))
		}
	}
	return min(widest, nameKey+maxLabelWidth)
}

func (p Panels) draw(c draw.Canvas) {
	if len(p) == 0 {
		drawText(c, textStyle(11.5, mutedColor), c.Min.X, c.Max.Y-panelHead, "There is nothing to draw.")
		return
	}
	top := c.Max.Y
	names := p.labelWidth()
	for _, panel := range p {
		plotTop := top - panel.headerHeight()
		panel.draw(c, box(c.Min.X+panelAxis, plotTop-panel.plotHeight(), c.Max.X-names, plotTop))
		top -= panel.height()
	}
}

// draw draws a panel so that its data fill the area.
func (p Panel) draw(c draw.Canvas, area vg.Rectangle) {
	title, detail := titleStyles()
	head, end := area.Max.Y+p.headerHeight(), area.Min.X
	for _, line := range p.heading() {
		head, end = head-panelTitle, area.Min.X+title.Width(line)
		drawText(c, title, area.Min.X, head, line)
	}
	drawText(c, detail, end+7, min(head, area.Max.Y+p.headerHeight()-panelTitle), p.Detail)

	chart := newPlot(&plotter.Grid{Vertical: gridLine, Horizontal: gridLine})
	p.X.applyX(&chart.X, area.Size().X)
	p.Y.applyY(&chart.Y, area.Size().Y)
	chart.Add(p)
	x, y := place(chart, c, area)
	p.drawMarks(c, area, x)
	p.drawLabels(c, area, x, y)
	for _, symbol := range []Symbol{Ring, Cross} { // last, so that nothing hides them
		for _, line := range p.Lines {
			line.drawSymbols(c, x, y, symbol)
		}
	}
}

// Plot implements plot.Plotter. The panel draws its lines itself, because Gonum's own plotters report their data
// range, which would change the axes.
func (p Panel) Plot(c draw.Canvas, chart *plot.Plot) {
	if x, _ := chart.Transforms(&c); p.ShadeTo > 0 {
		fill(c, shadeGray, box(max(x(0), c.Min.X), c.Min.Y, min(x(p.ShadeTo), c.Max.X), c.Max.Y))
	}
	for _, line := range p.Lines {
		line.draw(c, chart)
	}
}

// drawMarks draws the marks. It moves their names apart so that they do not
// overlap.
func (p Panel) drawMarks(c draw.Canvas, area vg.Rectangle, x func(float64) vg.Length) {
	name, detail := aligned(textStyle(8, textColor), draw.XCenter), aligned(textStyle(8, mutedColor), draw.XCenter)
	want := make([]vg.Length, len(p.Marks))
	widest := vg.Length(0)
	for i, mark := range p.Marks {
		want[i] = x(mark.At)
		widest = max(widest, name.Width(mark.Name), detail.Width(mark.Detail))
	}
	bottom := area.Max.Y + 11 // lower edge of the names
	for i, at := range spread(want, widest+5, area.Min.X+widest/2, c.Max.X-widest/2) {
		c.StrokeLine2(Stroke(0.9, textColor, 2, 1.5), want[i], area.Min.Y, want[i], area.Max.Y)
		if p.Marks[i].Name != "" {
			c.StrokeLine2(Stroke(0.5, Gray), want[i], area.Max.Y, at, bottom-2)
			drawText(c, name, at, bottom+9, p.Marks[i].Name)
			drawText(c, detail, at, bottom, p.Marks[i].Detail)
		}
	}
}

// drawLabels writes the name of each line to the right of its end, with a short
// piece of the line. It moves names apart if they would touch.
func (p Panel) drawLabels(c draw.Canvas, area vg.Rectangle, x, y func(float64) vg.Length) {
	named := p.labeledLines()
	want := make([]vg.Length, len(named))
	for i, line := range named {
		want[i] = y(line.end().Y)
	}
	key := area.Max.X + 14
	for i, at := range spread(want, p.gap(), area.Min.Y+max(p.gap()/2-2, p.gap()-2*nameLine), area.Max.Y-4) {
		line := named[i]
		if !line.Dots { // beside a few dots, a leader would look like more data
			c.StrokeLine2(Stroke(0.5, Gray), x(line.end().X)+4, want[i], key-2, at)
		}
		c.StrokeLine2(line.Stroke, key, at, key+20, at)
		if line.Dots {
			line.drawDot(c, vg.Point{X: key + 10, Y: at}, Disk)
		}
		name, detail, warning := line.textStyles()
		names, details := line.label()
		drawTextCentered(c, warning, key+28+name.Width(names[0]), at, line.Warning)
		for n, s := range slices.Concat(names, details) {
			style := name
			if n >= len(names) {
				style = detail
			}
			drawTextCentered(c, style, key+24, at-vg.Length(n)*nameLine, s)
		}
	}
}
