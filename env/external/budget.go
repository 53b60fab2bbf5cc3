package external

import (
	"context"
	"strconv"
	"time"

	"lockcost/env"
	"lockcost/env/database"
)

// addBudgets reads the connection limit of each server.
func (p Backend) addBudgets(ctx context.Context, s *env.Stack) error {
	s.Budgets = map[env.Kind]env.Budget{}
	for _, n := range s.Nodes {
		var server string
		var limit database.Limit
		var rtt time.Duration
		switch {
		case n.Kind == env.KindRedis:
			server = "Redis"
			limit, rtt = redisLimit(ctx, s.Redis, n.Addr)
		case n.Kind == env.KindLedger:
			db, err := env.OpenLedger(s.Ledger)
			if err != nil {
				return err
			}
			server, limit = "the ledger", db.Address.ReadLimit(ctx, db.DB)
			rtt = env.MinRTT(func() error { return db.PingContext(ctx) })
			_ = db.Close()
		case n.Service != nil && n.Service.Limit != nil:
			server, limit = n.Service.Title, n.Service.Limit(ctx, s.Services[n.Service.Name], n.Addr)
		}
		budget := env.NewBudget(server+" at "+n.Addr, limit, p.MaxConnections)
		budget.RTT = rtt
		s.Budgets[n.Kind] = budget.Merge(s.Budgets[n.Kind])
	}
	return nil
}

// redisLimit reads maxclients from INFO, or before Redis 7.0 from CONFIG GET.
func redisLimit(ctx context.Context, r env.Redis, addr string) (l database.Limit, rtt time.Duration) {
	c := r.Client(addr)
	defer c.Close()
	rtt = env.MinRTT(func() error { return c.Ping(ctx).Err() })
	var info map[string]string
	if r.Supports(env.CmdInfo) {
		info, _ = env.ReadInfo(ctx, c)
	}
	maxclients := info["maxclients"]
	if maxclients == "" && r.Supports(env.CmdConfig) {
		maxclients = c.ConfigGet(ctx, "maxclients").Val()["maxclients"]
	}
	l.Used, _ = strconv.Atoi(info["connected_clients"])
	if l.Max, _ = strconv.Atoi(maxclients); l.Max > 0 {
		l.Name = "maxclients"
	}
	return l, rtt
}
