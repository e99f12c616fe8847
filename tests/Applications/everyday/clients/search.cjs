// Meilisearch's own client: search.cjs ADDRESS CODE runs the body of an async function, and prints its result as JSON.
// The code has `client`, and `done`, which waits for a task and throws if that has failed.
const { Meilisearch } = require("meilisearch");

const [host, code] = process.argv.slice(2);
const client = new Meilisearch({ host, apiKey: "search-secret-of-16-bytes" });

async function done(enqueued) {
  const task = await enqueued.waitTask({ timeout: 60_000, interval: 100 });
  if (task.status !== "succeeded") throw new Error(`the task has failed: ${task.error?.code}`);
}

new done.constructor("client", "done", code)(client, done).then(
  result => console.log(JSON.stringify(result ?? null)),
  error => {
    console.error(error.message);
    process.exitCode = 1;
  });
