// The shop's hand-written queries, through node-postgres. Reads an operation's name per line, and prints the server's error or null.
'use strict';

const readline = require('node:readline');
const { Client } = require('pg');

// Each query is its text, its values and, if it stays prepared, a name.
const operations = {
  discount: [['SELECT discount(total) FROM orders WHERE id = $1', [1]]],
  join: [['SELECT name, total FROM orders JOIN customers c ON c.id = customer_id WHERE c.id = $1', [1]]],
  archive: [["INSERT INTO archive SELECT * FROM orders WHERE placed < now() - interval '90 days'", []]],
  coupon: [['SELECT * FROM coupons WHERE id = $1', [1], 'coupon']],
  reports: [
    ["SELECT count(1), sum(CASE WHEN state = 'new' THEN 1 ELSE 0 END), sum(CASE WHEN state = 'paid' THEN 1 END) FROM orders", []],
    ["SELECT json_build_object('id', id, 'kind', 'order', 'cents', total * 100) FROM orders LIMIT 10", []],
    ["SELECT date_trunc('day', placed), count(*) FROM orders GROUP BY date_trunc('day', placed) ORDER BY 1", []],
    ["SELECT extract(epoch FROM now() - placed) / (60 * 60) FROM orders WHERE placed::date > date '2020-01-01'", []],
    ["UPDATE orders SET placed = now() + $1::int * interval '1 second' WHERE id = ANY($2)", [5, [1, 2]]],
    ['UPDATE orders SET total = v.total FROM (VALUES (1, 2.5), (2, 3.5)) v (id, total) WHERE orders.id = v.id', []],
    ["WITH next AS (SELECT id FROM orders WHERE state = 'new' LIMIT $1 FOR UPDATE SKIP LOCKED) " +
      "UPDATE orders o SET state = 'active' FROM next WHERE o.id = next.id RETURNING o.id", [2]],
    ['INSERT INTO coupons (word) SELECT * FROM unnest($1::text[])', [['a', 'b']]],
    ["SELECT id FROM customers WHERE ($1::text IS NULL OR name = $1) AND profile ->> 'plan' = 'free'", [null]],
    ['SELECT n FROM generate_series(1, 3) n', []],
    ['SELECT pg_advisory_xact_lock(42)', []],
    ["DELETE FROM coupons WHERE word LIKE 'a' || '%'", []],
  ],
};

async function run(client, operation) {
  try {
    for (const [text, values, name] of operations[operation]) await client.query({ text, values, name });
    return null;
  } catch (error) {
    return error.message;
  }
}

async function main() {
  const client = new Client({ host: '127.0.0.1', port: Number(process.argv[2]), database: process.argv[3], user: 'app' });
  await client.connect();
  console.log(JSON.stringify(Object.keys(operations)));
  for await (const name of readline.createInterface({ input: process.stdin })) console.log(JSON.stringify(await run(client, name)));
  await client.end();
}

main();
