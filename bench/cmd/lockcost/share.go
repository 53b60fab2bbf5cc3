package main

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/pflag"
)

// percentage is a flag for a share, written as 2%. Its value is from 0 to 1.
type percentage float64

func (p *percentage) String() string { return fmt.Sprintf("%.10g%%", 100*float64(*p)) }

func (p *percentage) Type() string { return "share" }

func (p *percentage) Set(s string) error {
	number, marked := strings.CutSuffix(strings.TrimSpace(s), "%")
	n, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	if err != nil || !(n >= 0 && n <= 100) || !marked && n != 0 { // a bare 0.5 could mean either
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

func hotKeyFlags(set *pflag.FlagSet, keys *int, share *float64) {
	set.IntVar(keys, "keys", 0, "number of accounts whose locks jobs compete for (default a lock for each order)")
	set.Var((*percentage)(share), "hot-share", "jobs that pay from one of these accounts")
}
