package report

import (
	"bytes"
	_ "embed"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"html/template"
	"io"
	"strings"

	"lockcost/plots"
	"lockcost/plots/text"
)

var (
	//go:embed page.html.tmpl
	pageTemplate string
	//go:embed page.css
	pageStyle string
	//go:embed page.js
	pageScript string
)

// gallery holds the figures of one source.
type gallery struct {
	Source         Source
	Caption, Notes []string // texts that all its figures share
	Figures        []figure
}

// view is the data for the template.
type view struct {
	*Report
	Cases, Findings       []text.Section
	Appendices            []text.Section
	Method                []term
	Galleries             []gallery
	Numbers               []numbers
	SourceTable, Settings text.Section
	Style                 template.CSS
	Script                template.JS
	JSON                  template.URL
}

// WriteHTML writes the page.
func (r *Report) WriteHTML(w io.Writer) error {
	funcs := template.FuncMap{"marked": marked, "shade": shade, "isMatrix": isMatrix}
	page, err := template.New("page").Funcs(funcs).Parse(pageTemplate)
	if err != nil {
		return err
	}
	v, err := r.view()
	if err != nil {
		return err
	}
	var out bytes.Buffer
	if err := page.Execute(&out, v); err != nil {
		return fmt.Errorf("write the page: %w", err)
	}
	_, err = w.Write(redactPasswords(out.Bytes()))
	return err
}

func (r *Report) view() (*view, error) {
	v := &view{
		Report: r, Cases: r.adviceSections(), Findings: r.findings((*Report).matrixTables),
		Appendices: []text.Section{r.pathsTable(), r.exemptionsTable()},
		Method:     method, Galleries: r.galleries(),
		SourceTable: r.sourcesTable(), Settings: r.settingsTable(),
		Style: template.CSS(pageStyle), Script: template.JS(pageScript),
	}
	summary, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return nil, fmt.Errorf("encode the summary: %w", err)
	}
	v.JSON = download("application/json", summary)
	if v.Numbers, err = r.numbers(); err != nil {
		return nil, err
	}
	return v, nil
}

func marked(cell string) template.HTML {
	plain, mark := text.StripMarkup(cell)
	plain = template.HTMLEscapeString(plain)
	switch mark {
	case "**":
		plain = "<strong>" + plain + "</strong>"
	case "`":
		plain = "<code>" + plain + "</code>"
	}
	return template.HTML(plain)
}

func isMatrix(s text.Section) bool { return s.Title == text.SafetyTitle }

func shade(cell string) string {
	if strings.HasPrefix(cell, "**charged") {
		return "duplicate_charge"
	}
	return ""
}

// download returns a link to content that is inside the page.
func download(kind string, content []byte) template.URL {
	encoded := base64.StdEncoding.EncodeToString(redactPasswords(content))
	return template.URL("data:" + kind + ";charset=utf-8;base64," + encoded)
}

// galleries returns the figures of all sources.
func (r *Report) galleries() (all []gallery) {
	for _, s := range r.Sources {
		if len(s.figures) == 0 {
			continue
		}
		g := gallery{Source: s, Caption: s.caption(), Notes: s.notes()}
		for _, d := range s.figures {
			f := figure{Drawing: d, ID: fmt.Sprintf("figure-%d-%s", s.Number, d.Name)}
			f.Caption, f.Notes = without(d.Caption, g.Caption), without(d.Notes, g.Notes)
			f.Picture = template.HTML(inline(d, f.ID)) // plots has already escaped the texts
			g.Figures = append(g.Figures, f)
		}
		all = append(all, g)
	}
	return all
}

// figure is a drawing on the page.
type figure struct {
	plots.Drawing
	ID      string
	Picture template.HTML
}

// numbers is the text summary of a source.
type numbers struct {
	Source Source
	Text   string
}

func (r *Report) numbers() (all []numbers, err error) {
	for _, s := range r.Sources {
		written, err := s.numbers()
		if err != nil {
			return nil, fmt.Errorf("write the numbers of %s: %w", s.Dir, err)
		}
		if written != "" {
			all = append(all, numbers{s, strings.TrimRight(written, "\n")})
		}
	}
	return all, nil
}
