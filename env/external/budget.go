package external

import (
	"context"
	"net"
	"strconv"
	"time"

	"lockcost/env"
	"lockcost/env/connlimit"
	"lockcost/env/database"
)

// addBudgets reads the connection limit of each server, and limits all later connections of the stack.
func (p Backend) addBudgets(ctx context.Context, s *env.Stack) error {
	s.Budgets = map[env.Kind]env.Budget{}
	roles := map[string]int{}       // one PostgreSQL can be both the ledger and a lock service
	resolved := map[string]string{} // and it can have two names
	for _, n := range s.Nodes {
		resolved[n.Addr] = n.Addr
		if addr, err := net.ResolveTCPAddr("tcp", n.Addr); err == nil {
			resolved[n.Addr] = addr.String()
		}
		roles[resolved[n.Addr]]++
	}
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
		budget = budget.Split(p.Drivers, "drivers").Split(roles[resolved[n.Addr]], "uses of this server")
		budget.RTT = rtt
		s.Budgets[n.Kind] = budget.Merge(s.Budgets[n.Kind])
	}
	enforceBudgets(s)
	return nil
}

// enforceBudgets gives each budget a limiter, and passes it to the clients of that kind of server.
func enforceBudgets(s *env.Stack) {
	for kind, budget := range s.Budgets {
		budget.Limiter = connlimit.New(budget.Connections)
		s.Budgets[kind] = budget
	}
	s.Redis.Limiter = s.Budgets[env.KindRedis].Limiter
	for name, access := range s.Services {
		access.Limiter = s.Budgets[env.Kind(name)].Limiter
		s.Services[name] = access
	}
	for _, n := range s.Nodes {
		if n.Kind == env.KindLedger {
			remove := database.SetLimiter(n.Addr, s.Budgets[n.Kind].Limiter)
			s.Close = func() error { remove(); return nil }
		}
	}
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
