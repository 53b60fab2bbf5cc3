// Package chart provides the building blocks of the figures: tables with bar
// charts, line chart panels, and the page layout.
package chart

import (
	"image/color"

	xfont "golang.org/x/image/font"
	"gonum.org/v1/plot"
	"gonum.org/v1/plot/font"
	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// The colorblind-safe palette of Okabe and Ito, "Color Universal Design", 2008.
var (
	Black      = color.RGBA{A: 0xff}
	Orange     = color.RGBA{R: 0xe6, G: 0x9f, B: 0x00, A: 0xff}
	SkyBlue    = color.RGBA{R: 0x56, G: 0xb4, B: 0xe9, A: 0xff}
	Green      = color.RGBA{R: 0x00, G: 0x9e, B: 0x73, A: 0xff}
	Blue       = color.RGBA{R: 0x00, G: 0x72, B: 0xb2, A: 0xff}
	Vermillion = color.RGBA{R: 0xd5, G: 0x5e, B: 0x00, A: 0xff}
	Purple     = color.RGBA{R: 0xcc, G: 0x79, B: 0xa7, A: 0xff}
)

// Grays, for reference lines, text and backgrounds.
var (
	Gray      = color.RGBA{R: 0x8c, G: 0x8c, B: 0x8c, A: 0xff}
	LightGray = color.RGBA{R: 0xc8, G: 0xc8, B: 0xc8, A: 0xff}

	textColor  = color.RGBA{R: 0x1a, G: 0x1a, B: 0x1a, A: 0xff}
	mutedColor = color.RGBA{R: 0x55, G: 0x55, B: 0x55, A: 0xff}
	alarmColor = color.RGBA{R: 0xb3, G: 0x1b, B: 0x1b, A: 0xff}
	gridGray   = color.RGBA{R: 0xe2, G: 0xe2, B: 0xe2, A: 0xff}
	shadeGray  = color.RGBA{R: 0xe9, G: 0xe9, B: 0xe9, A: 0xff}
	bandGray   = color.RGBA{R: 0xf5, G: 0xf5, B: 0xf5, A: 0xff}
)

// Stroke returns a line style. The width is in points. Without dashes, the line is
// solid.
func Stroke(width vg.Length, c color.Color, dashes ...vg.Length) draw.LineStyle {
	return draw.LineStyle{Color: c, Width: width, Dashes: dashes}
}

var (
	gridLine  = Stroke(0.5, gridGray)
	limitLine = Stroke(1.3, alarmColor, 4, 2)
)

func sans(size vg.Length) font.Font {
	return font.Font{Typeface: "Liberation", Variant: "Sans", Size: size}
}

// textStyle returns left-aligned sans-serif text, with its anchor on the baseline.
func textStyle(size vg.Length, c color.Color) text.Style {
	return text.Style{
		Color:   c,
		Font:    sans(size),
		XAlign:  draw.XLeft,
		YAlign:  draw.YBottom,
		Handler: plot.DefaultTextHandler,
	}
}

func bold(s text.Style) text.Style {
	s.Font.Weight = xfont.WeightBold
	return s
}

// aligned moves the anchor to this side of the text.
func aligned(s text.Style, x text.XAlignment) text.Style {
	s.XAlign = x
	return s
}

// box returns the rectangle with these edges.
func box(left, bottom, right, top vg.Length) vg.Rectangle {
	return vg.Rectangle{Min: vg.Point{X: left, Y: bottom}, Max: vg.Point{X: right, Y: top}}
}

func fill(c draw.Canvas, clr color.Color, r vg.Rectangle) {
	c.SetColor(clr)
	c.Fill(r.Path())
}
