// Calls every tool of testdata/office.py by the client that openapi-ts has made.

import * as api from "./office_ts";
import { client } from "./office_ts/client.gen";

declare const process: { argv: string[]; env: Record<string, string> };
client.setConfig({ baseUrl: process.argv[2], auth: process.env.TOKEN });

async function want(call: Promise<{ data?: unknown; error?: api.Problem }>, wanted: unknown) {
  const { data, error } = await call;
  const got = error?.status ?? (data instanceof Blob ? `${data.size} bytes of ${data.type}` : data);
  if (JSON.stringify(got) !== JSON.stringify(wanted)) throw new Error(`${JSON.stringify(error ?? got)}, not ${JSON.stringify(wanted)}`);
}

async function main() {
  const address: api.Address = { street: "a", floor: 2 };
  const file: api.NamedFile = { $file: "a.csv", content: btoa("abc") };
  const order = crypto.randomUUID();
  await want(api.check({ body: { address } }), address);
  await want(api.ship({ body: { to: address, speed: "fast" } }), { to: address, speed: "fast" });
  await want(api.wrap({ body: { folder: { name: "a", inside: [] } } }), { name: "root", inside: [{ name: "a", inside: [] }] });
  await want(api.bill({ body: { price: "1.50", due: "2030-01-01", order } }), ["1.50", 2030, order]);
  await want(api.columns({ body: { table: [{ a: 1 }] } }), ["a"]);
  await want(api.find({ body: { text: "nothing" } }), 404);
  await want(api.findGet({ query: { text: "7", most: 2, tags: ["a", "b"] } }), "('7', 2, False, ['a', 'b'], 1)");
  await want(api.count({ body: { to: 2 } }), [1, 2]);
  await want(api.shout({ body: { file, times: 2 } }), "ABCABC");
  await want(api.names({ body: { files: [file] } }), ["a.csv"]);
  await want(api.size({ body: { data: file.content } }), 3);
  await want(api.receipt({ body: { paid: true } }), "8 bytes of image/png");
  await want(api.receipt({ body: { paid: false } }), null);
  await want(api.digest({ body: new Blob(["abc"]), query: { label: "x" } }), "x3 ba7816bf");
  await want(api.total({ body: [{ amount: 1 }, { amount: 2 }] }), 3);
  await want(api.upper({ body: ["a"] }), ["A"]);
  await want(api.who(), "token:shop call 127.0.0.1");
}

void main();
