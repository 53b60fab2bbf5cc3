package main

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"lockcost/bench/internal/experiment"
	"lockcost/workloads"
)

// This file has the types of flags that pflag lacks.

// rateList is a flag for one or more rates, such as 1000,3000.
type rateList []float64

func (r *rateList) Type() string { return "list" }

// String returns what Set reads as the same list.
func (r *rateList) String() string {
	var all []string
	for _, rate := range *r {
		all = append(all, strconv.FormatFloat(rate, 'f', -1, 64))
	}
	if list := strings.Join(all, ","); new(rateList).Set(list) == nil {
		return list
	}
	return strings.Join(all, ", ")
}

// thousands matches what could also be one rate with a thousands separator: a whole list, or an item of a list that has
// a space after its other commas.
var thousands = regexp.MustCompile(`(?:^|, )(\d{1,2}),(\d{3})(?:$|, )`)

func (r *rateList) Set(s string) error {
	err := r.setItems(strings.Split(s, ","))
	switch parts := thousands.FindStringSubmatch(strings.TrimSpace(s)); {
	case parts == nil:
		return err
	case err != nil: // as in 2,000
		return fmt.Errorf("write %s%s, without a thousands separator", parts[1], parts[2])
	default:
		return fmt.Errorf(`that may be one number or several: write %s%s for one rate, or "%[1]s, %[2]s" for two`,
			parts[1], parts[2])
	}
}

var (
	leadingZero = regexp.MustCompile(`^0\d`)
	// splitNumber matches two items of a list that could also be one number.
	splitNumber = regexp.MustCompile(`(?:^|,) *(\d{1,2}),(\d{3})(?:$|,)`)
)

// setItems is like Set, for a list whose items are already known. A leading zero shows that a comma was meant as a
// thousands separator. So does a change of direction, as in "1,500, 3,500", if any comma can be read as one.
func (r *rateList) setItems(items []string) error {
	*r = nil
	for _, item := range items {
		item = strings.TrimSpace(item)
		rate, err := strconv.ParseFloat(item, 64)
		if err != nil || len(items) > 1 && (leadingZero.MatchString(item) || !(rate > 0)) {
			return errors.New("want plain numbers, without a unit or a thousands separator, such as 1000 or 1000,3000")
		}
		*r = append(*r, rate)
	}
	rates, split := *r, splitNumber.FindStringSubmatch(strings.Join(items, ","))
	for i := 1; i < len(rates); i++ {
		switch {
		case split != nil && (rates[i] > rates[i-1]) != (rates[1] > rates[0]):
			return fmt.Errorf(`write %s%s for one rate; for two, let the rates rise or fall throughout, `+
				`or quote the list and write "%[1]s, %[2]s"`, split[1], split[2])
		case slices.Contains(rates[:i], rates[i]):
			return fmt.Errorf("%s is listed twice", strings.TrimSpace(items[i]))
		}
	}
	return nil
}

// poolSize is a flag for workloads.Settings.Pool.
type poolSize int

func (p *poolSize) Type() string { return "size" }

func (p *poolSize) String() string { return workloads.FormatPool(int(*p)) }

func (p *poolSize) Set(s string) error {
	size, err := workloads.ParsePool(s)
	*p = poolSize(size)
	return err
}

// oneReplicaRTT is a flag for a duration that says what to give in place of a list.
type oneReplicaRTT struct{ pflag.Value }

func (r oneReplicaRTT) Set(value string) error {
	if strings.Contains(value, ",") {
		return errors.New("want one RTT; " + experiment.WhichReplica)
	}
	return r.Value.Set(value)
}

// percentage is a flag for a share, written as 2%. Its value is from 0 to 1.
type percentage float64

func (p *percentage) String() string { return fmt.Sprintf("%.10g%%", 100*float64(*p)) }

func (p *percentage) Type() string { return "share" }

func (p *percentage) Set(s string) error {
	number, marked := strings.CutSuffix(strings.TrimSpace(s), "%")
	n, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	if err != nil || !(n >= 0 && n <= 100) || !marked && n != 0 { // 0.5 could mean 0.5% or 50%
		return errors.New("want a percentage from 0% to 100%")
	}
	*p = percentage(n / 100)
	return nil
}

// percentages is a flag for a list of shares.
type percentages []float64

func (p *percentages) Type() string { return "list" }

func (p *percentages) String() string {
	var all []string
	for _, share := range *p {
		all = append(all, (*percentage)(&share).String())
	}
	return strings.Join(all, ",")
}

func (p *percentages) Set(s string) error {
	*p = nil
	for text := range strings.SplitSeq(s, ",") {
		var share percentage
		if err := share.Set(text); err != nil {
			return err
		}
		*p = append(*p, float64(share))
	}
	return nil
}

// roundDuration is the value of run's --duration, such as 400ms or 400ms,job=2s.
type roundDuration struct{ all, job *time.Duration }

func (d roundDuration) Type() string { return "duration" }

func (d roundDuration) String() string {
	if *d.job == 0 {
		return d.all.String()
	}
	return fmt.Sprintf("%v,job=%v", *d.all, *d.job)
}

func (d roundDuration) Set(s string) (err error) {
	all, job, both := strings.Cut(s, ",job=")
	*d.job = 0
	if *d.all, err = time.ParseDuration(all); err == nil && both {
		*d.job, err = time.ParseDuration(job)
	}
	if err != nil {
		return errors.New("want a duration such as 400ms, or two as in 400ms,job=2s")
	}
	return nil
}
