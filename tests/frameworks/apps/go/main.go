// Serves the requests that tests/frameworks/README.md describes. It reads its models from a file, so one build serves every release.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"runtime/debug"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

type step struct {
	Action, Model, Key string
	ID                 *int64
	Values             map[string]json.RawMessage
	Locks              bool
}

var (
	ctx    = context.Background()
	models map[string]model
	loaded = map[string]row{}
)

func perform(tx pgx.Tx, s step, id any) (any, error) {
	m := models[s.Model]
	values, err := m.decode(s.Values)
	if err != nil {
		return nil, err
	}
	name := fmt.Sprint(s.Model, id)
	switch s.Action {
	case "read":
		return m.get(tx, s.Key, id, false)
	case "load":
		loaded[name], err = m.get(tx, s.Key, id, false)
		return id, err
	case "delete":
		return id, m.delete(tx, id)
	case "upsert":
		return m.upsert(tx, s.Key, values)
	case "update":
		found := loaded[name]
		delete(loaded, name)
		if found == nil {
			if found, err = m.get(tx, s.Key, id, s.Locks); err != nil {
				return nil, err
			}
		}
		if found != nil {
			return id, m.save(tx, found, values)
		}
	}
	if id != nil {
		values[s.Key] = id
	}
	return m.insert(tx, values, "")
}

func serve(pool *pgxpool.Pool, steps []step) map[string]any {
	var results []any
	err := pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		for _, s := range steps {
			var id any
			if s.ID != nil {
				id = *s.ID
			} else if len(results) > 0 {
				id = results[0]
			}
			result, err := perform(tx, s, id)
			if err != nil {
				return err
			}
			results = append(results, result)
		}
		return nil
	})
	if err != nil {
		return map[string]any{"error": err.Error()}
	}
	return map[string]any{"results": results}
}

func version() string {
	build, _ := debug.ReadBuildInfo()
	for _, module := range build.Deps {
		if module.Path == "github.com/jackc/pgx/v5" {
			return fmt.Sprintf("Go, pgx %s, goose %s", module.Version[1:], os.Getenv("GOOSE_VERSION"))
		}
	}
	return "Go"
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	text, err := os.ReadFile("models.json")
	check(err)
	check(json.Unmarshal(text, &models))
	pool, err := pgxpool.New(ctx, os.Getenv("DATABASE_URL"))
	check(err)
	defer pool.Close()

	requests, replies := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	check(replies.Encode(map[string]string{"version": version()}))
	for requests.More() {
		var steps []step
		check(requests.Decode(&steps))
		check(replies.Encode(serve(pool, steps)))
	}
}
