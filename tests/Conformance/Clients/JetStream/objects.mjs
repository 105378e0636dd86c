// Object stores by @nats-io/obj.
import assert from "node:assert/strict";
import { Objm } from "@nats-io/obj";
import { unique } from "../support.mjs";
import { FirstPage, check, take } from "./shared.mjs";

const create = async (nc, options, prefix = "files") => await new Objm(nc).create(unique(prefix), options);
const bytes = (count) => new Uint8Array(count).map((_, i) => (i * 7) >> 2);

await check({
  async put_get_and_replace({ nc }) {
    const files = await create(nc, { description: "pictures" });
    const content = bytes(1_000_000);
    const info = await files.putBlob({ name: "big picture", description: "first", metadata: { by: "me" } }, content);
    assert.deepEqual([info.name, info.size, info.chunks, info.metadata.by], ["big picture", 1_000_000, 8, "me"]);
    assert.match(info.digest, /^SHA-256=/);
    assert.ok(Buffer.from(await files.getBlob("big picture")).equals(Buffer.from(content)));
    const before = (await files.status()).size;
    await files.putBlob({ name: "big picture" }, bytes(10));
    assert.equal((await files.getBlob("big picture")).length, 10);
    assert.ok((await files.status()).size < before / 100, "the old chunks are gone");
    assert.equal(await files.getBlob("none"), null);
  },

  async small_chunks_as_a_stream({ nc }) {
    const files = await create(nc);
    const content = bytes(100_000);
    const source = new ReadableStream({
      start(controller) {
        for (let i = 0; i < content.length; i += 7000) controller.enqueue(content.subarray(i, i + 7000));
        controller.close();
      },
    });
    const info = await files.put({ name: "f", options: { max_chunk_size: 1000 } }, source);
    assert.deepEqual([info.size, info.chunks], [100_000, 100]);
    const result = await files.get("f");
    const read = await take(result.data);
    assert.ok(!(await result.error));
    assert.ok(Buffer.concat(read).equals(Buffer.from(content)));
  },

  async list_watch_and_delete({ nc }) {
    const files = await create(nc);
    const watch = await files.watch({ includeHistory: true });
    for (const name of ["a", "b", "c"]) await files.putBlob({ name }, bytes(5));
    assert.deepEqual((await files.list()).map((info) => info.name).sort(), ["a", "b", "c"]);
    assert.equal((await files.delete("b")).success, true);
    assert.deepEqual((await files.list()).map((info) => info.name).sort(), ["a", "c"]);
    assert.equal((await files.info("b")).deleted, true);
    assert.equal(await files.getBlob("b"), null);
    assert.deepEqual((await take(watch, 4)).map((info) => [info.name, info.deleted ?? false]), [["a", false], ["b", false], ["c", false], ["b", true]]);
  },

  async links_and_other_names({ nc }) {
    const files = await create(nc);
    const others = await create(nc);
    const info = await files.putBlob({ name: "a" }, bytes(5));
    await others.link("there", info);
    assert.equal((await others.getBlob("there")).length, 5);
    await others.linkStore("all of them", files);
    assert.equal((await others.info("all of them")).options.link.bucket, info.bucket);
    await files.update("a", { name: "z", description: "renamed" });
    assert.deepEqual([(await files.info("z")).description, await files.info("a")], ["renamed", null]);
  },

  async status_seal_and_destroy({ nc }) {
    const objm = new Objm(nc);
    const files = await create(nc, { description: "sealed" }, FirstPage);
    await files.putBlob({ name: "a" }, bytes(5));
    const { bucket, sealed } = await files.status();
    assert.equal(sealed, false);
    assert.equal((await files.seal()).sealed, true);
    await assert.rejects(files.putBlob({ name: "b" }, bytes(5)), /sealed/);
    assert.equal((await files.getBlob("a")).length, 5);
    assert.ok((await take(objm.list())).some((status) => status.bucket === bucket));
    assert.equal(await files.destroy(), true);
    await assert.rejects(objm.open(bucket), /not found/);
  },
});
