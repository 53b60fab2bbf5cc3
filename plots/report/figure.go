package report

import (
	"bytes"
	"fmt"
	"regexp"

	"lockcost/plots"
)

var (
	svgHead  = regexp.MustCompile(`(?s)^.*?<svg [^>]*viewBox="([^"]*)"[^>]*>\s*<title>.*?</title>`)
	svgText  = regexp.MustCompile(`(?s)<text [^>]*>`)
	hexColor = regexp.MustCompile(`#[0-9A-F]{6}`)
	fonts    = regexp.MustCompile(`font-family:[^;"]*;font-variant:normal;font-weight:(normal|bold);font-style:normal;`)
)

// inline converts a figure into a part of the page. It replaces the colors with
// those of page.css, so that the figure follows the light or dark scheme. Text gets
// other colors than lines, because it needs more contrast.
func inline(d plots.Drawing, id string) []byte {
	svg := svgText.ReplaceAllFunc(d.Body, func(tag []byte) []byte {
		tag = fonts.ReplaceAllFunc(tag, func(style []byte) []byte {
			if bytes.Contains(style, []byte("bold")) {
				return []byte("font-weight:bold;")
			}
			return nil
		})
		return hexColor.ReplaceAllFunc(bytes.ReplaceAll(tag, []byte("\n\t"), []byte(" ")), func(c []byte) []byte {
			return fmt.Appendf(nil, "var(--text-%s)", bytes.ToLower(c[1:]))
		})
	})
	svg = hexColor.ReplaceAllFunc(svg, func(c []byte) []byte {
		return fmt.Appendf(nil, "var(--draw-%s)", bytes.ToLower(c[1:]))
	})
	head := svgHead.FindSubmatch(svg)
	title := fmt.Sprintf(`<svg viewBox="%s" role="img" aria-labelledby="%s-title" aria-describedby="%s-caption">`,
		head[1], id, id)
	return append([]byte(title), bytes.TrimSpace(svg[len(head[0]):])...)
}
