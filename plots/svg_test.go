package plots

import (
	"bytes"
	"encoding/xml"
	"errors"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	xfont "golang.org/x/image/font"
	"gonum.org/v1/plot"
	"gonum.org/v1/plot/font"
	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
)

// checkTexts checks that no text in an SVG overlaps another or leaves the page. It returns
// the texts, with wrapped lines joined.
func checkTexts(t *testing.T, name string, svg []byte) []string {
	t.Helper()
	if len(svg) > 300_000 {
		t.Errorf("%s has %d bytes, want at most 300 kB", name, len(svg))
	}
	page := vg.Rectangle{}
	var texts []string
	var boxes []vg.Rectangle // of horizontal text
	var horizontal []string
	var rotated []bool // for each open <g> element
	decoder := xml.NewDecoder(bytes.NewReader(svg))
	for {
		token, err := decoder.Token()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatalf("%s is not well-formed: %v", name, err)
		}
		switch e := token.(type) {
		case xml.StartElement:
			switch e.Name.Local {
			case "svg":
				page.Max = vg.Point{X: number(t, e, "width"), Y: number(t, e, "height")}
			case "g":
				rotated = append(rotated, strings.Contains(attribute(e, "transform"), "rotate"))
			case "text":
				var s string
				if err := decoder.DecodeElement(&s, &e); err != nil {
					t.Fatal(err)
				}
				if slices.Contains(rotated, true) {
					texts = append(texts, s)
				} else {
					horizontal, boxes = append(horizontal, s), append(boxes, boxOf(t, e, s))
				}
			}
		case xml.EndElement:
			if e.Name.Local == "g" {
				rotated = rotated[:len(rotated)-1]
			}
		}
	}
	for i, a := range boxes {
		if a.Min.X < 4 || a.Max.X > page.Max.X-4 || a.Min.Y < 0 || a.Max.Y > page.Max.Y {
			t.Errorf("%s: %q is outside the page: %v", name, horizontal[i], a)
		}
		for j, b := range boxes[i+1:] {
			if a.Min.X < b.Max.X && b.Min.X < a.Max.X && a.Min.Y < b.Max.Y && b.Min.Y < a.Max.Y {
				t.Errorf("%s: %q overlaps %q", name, horizontal[i], horizontal[i+1+j])
			}
		}
	}
	texts = append(unwrap(horizontal, boxes), texts...)
	for _, text := range texts {
		if badFormat.MatchString(text) {
			t.Errorf("%s: got %q, want no NaN, Inf or formatting error", name, text)
		}
	}
	return texts
}

// unwrap joins each line to the previous one if it is directly below it.
func unwrap(lines []string, boxes []vg.Rectangle) (texts []string) {
	for i, b := range boxes {
		a := boxes[max(i-1, 0)]
		gap := max(a.Min.Y, b.Min.Y) - min(a.Max.Y, b.Max.Y)
		if i > 0 && gap < b.Size().Y/2 && a.Size().Y-b.Size().Y < 0.1 && a.Min.X < b.Max.X && b.Min.X < a.Max.X {
			texts[len(texts)-1] += " " + lines[i]
		} else {
			texts = append(texts, lines[i])
		}
	}
	return texts
}

var badFormat = regexp.MustCompile(`NaN|Inf|%!`)

var fontSize = regexp.MustCompile(`font-size:([0-9.]+)px`)

// boxOf returns the bounding box of the glyphs, in points from the lower left corner.
func boxOf(t *testing.T, e xml.StartElement, s string) vg.Rectangle {
	t.Helper()
	size, err := strconv.ParseFloat(fontSize.FindStringSubmatch(attribute(e, "style"))[1], 64)
	if err != nil {
		t.Fatal(err)
	}
	style := text.Style{Font: font.Font{Typeface: "Liberation", Variant: "Sans", Size: vg.Length(size)},
		Handler: plot.DefaultTextHandler}
	if strings.Contains(attribute(e, "style"), "font-weight:bold") {
		style.Font.Weight = xfont.WeightBold
	}
	x, y := number(t, e, "x"), -number(t, e, "y")
	return vg.Rectangle{
		Min: vg.Point{X: x, Y: y - 0.2*vg.Length(size)},
		Max: vg.Point{X: x + style.Width(s), Y: y + 0.72*vg.Length(size)},
	}
}

func attribute(e xml.StartElement, name string) string {
	for _, a := range e.Attr {
		if a.Name.Local == name {
			return a.Value
		}
	}
	return ""
}

func number(t *testing.T, e xml.StartElement, name string) vg.Length {
	t.Helper()
	v, err := strconv.ParseFloat(strings.TrimSuffix(attribute(e, name), "pt"), 64)
	if err != nil {
		t.Fatal(err)
	}
	return vg.Length(v)
}
