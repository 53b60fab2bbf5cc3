package external

import (
	"context"
	"fmt"

	"lockcost/env"
	"lockcost/env/database"
)

// addLedger logs in to the ledger, if there is one, and adds its node.
func addLedger(ctx context.Context, s *env.Stack) error {
	if s.Ledger == "" {
		return nil
	}
	db, err := env.OpenLedger(s.Ledger)
	if err != nil {
		return fmt.Errorf("ledger: %w", err)
	}
	defer db.Close()
	address := db.Address
	if err := db.PingContext(ctx); err != nil {
		if address.TLS != nil {
			if err := explainTLS("ledger at "+address.Addr, err, address.TLS); err != nil {
				return err
			}
		}
		return address.Explain(err)
	}
	s.Nodes = append(s.Nodes, env.Node{Name: "ledger", Kind: env.KindLedger, Addr: address.Addr})
	if address.TLS != nil {
		s.Notes = append(s.Notes, "The ledger is reached over TLS.")
	}
	return nil
}

func verifiesTLS(dsn string) bool {
	address, err := database.Parse(dsn)
	return err == nil && address.VerifiesTLS
}

// secureLedger returns the ledger's DSN with p.TLS.CA applied. The client certificate is
// not: a MariaDB without a CA disconnects a client that presents one.
func (p Provider) secureLedger() (dsn string, err error) {
	if p.Ledger == "" {
		return "", nil
	}
	address, err := database.Parse(p.Ledger)
	if err != nil {
		return "", fmt.Errorf("ledger: %w", err)
	}
	if p.TLS.CA == "" || !address.VerifiesTLS {
		return p.Ledger, nil
	}
	return address.WithCA(p.TLS.CA)
}
