package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
)

type column struct {
	Name, Type string
	Null       bool
}

type model struct {
	Table   string
	Columns []column
}

// A row has a pointer to a typed field for each column.
type row map[string]any

func fieldOf[T any](c column) any {
	if c.Null {
		return new(*T)
	}
	return new(T) // which cannot hold NULL
}

func (c column) field() any {
	switch c.Type {
	case "integer", "version":
		return fieldOf[int32](c)
	case "bigint":
		return fieldOf[int64](c)
	case "boolean":
		return fieldOf[bool](c)
	case "timestamp":
		return fieldOf[time.Time](c)
	case "numeric":
		return new(pgtype.Numeric)
	case "jsonb":
		return new(map[string]string)
	}
	return fieldOf[string](c)
}

func (m model) decode(values map[string]json.RawMessage) (row, error) {
	decoded := row{}
	for _, c := range m.Columns {
		if text, given := values[c.Name]; given {
			decoded[c.Name] = c.field()
			if err := json.Unmarshal(text, decoded[c.Name]); err != nil {
				return nil, err
			}
		}
	}
	return decoded, nil
}

// get returns nil for a missing row.
func (m model) get(tx pgx.Tx, key string, id any, locks bool) (row, error) {
	found := row{}
	var names []string
	var fields []any
	for _, c := range m.Columns {
		found[c.Name] = c.field()
		names, fields = append(names, c.Name), append(fields, found[c.Name])
	}
	query := fmt.Sprintf("SELECT %s FROM %s WHERE %s = $1", strings.Join(names, ", "), m.Table, key)
	if locks {
		query += " FOR UPDATE"
	}
	err := tx.QueryRow(ctx, query, id).Scan(fields...)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil, nil
	}
	return found, err
}

func (m model) insert(tx pgx.Tx, values row, onConflict string) (any, error) {
	names := slices.Sorted(maps.Keys(values))
	query := fmt.Sprintf("INSERT INTO %s (%s) VALUES (@%s) %s RETURNING id",
		m.Table, strings.Join(names, ", "), strings.Join(names, ", @"), onConflict)
	id := m.Columns[0].field()
	return id, tx.QueryRow(ctx, query, arguments(values)).Scan(id)
}

func (m model) upsert(tx pgx.Tx, key string, values row) (any, error) {
	return m.insert(tx, values, fmt.Sprintf("ON CONFLICT (%s) DO UPDATE SET %s", key, m.assignments("excluded.")))
}

// save writes every column.
func (m model) save(tx pgx.Tx, found, values row) error {
	maps.Copy(found, values)
	_, err := tx.Exec(ctx, fmt.Sprintf("UPDATE %s SET %s WHERE id = @id", m.Table, m.assignments("@")), arguments(found))
	return err
}

func (m model) delete(tx pgx.Tx, id any) error {
	_, err := tx.Exec(ctx, fmt.Sprintf("DELETE FROM %s WHERE id = $1", m.Table), id)
	return err
}

func (m model) assignments(source string) string {
	var assignments []string
	for _, c := range m.Columns[1:] {
		value := source + c.Name
		switch c.Type {
		case "version":
			value = fmt.Sprintf("%s.%s + 1", m.Table, c.Name)
		case "timestamp":
			value = "DEFAULT"
		}
		assignments = append(assignments, c.Name+" = "+value)
	}
	return strings.Join(assignments, ", ")
}

func arguments(fields row) pgx.NamedArgs {
	values := pgx.NamedArgs{}
	for name, field := range fields {
		values[name] = reflect.Indirect(reflect.ValueOf(field)).Interface()
	}
	return values
}
