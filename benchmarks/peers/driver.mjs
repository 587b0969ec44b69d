// Runs a lock library for Node.js as `peers` asks; its beginning says how.

import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'

const [library, limit, ...uris] = process.argv.slice(2)

// By default ioredis waits for a reply for ever.
async function clients() {
  const { Redis } = await import('ioredis')
  return uris.map((uri) => new Redis(uri, { commandTimeout: Number(limit) }))
}

// Each returns a function that calls `body` while it holds the lock `name`.
const libraries = {
  async quorumlock() {
    const locks = (await import('quorumlock')).connect(uris)
    return (name, body) => locks.using(name, { wait: 5_000 }, body)
  },
  async redlock() {
    const Redlock = (await import('redlock')).default
    const redlock = new Redlock(await clients())
    return async (name, body) => {
      const lock = await redlock.lock(name, 10_000)
      await body()
      await lock.unlock()
    }
  },
  async 'redis-semaphore'() {
    const { Mutex, RedlockMutex } = await import('redis-semaphore')
    const servers = await clients()
    return async (name, body) => {
      const mutex = servers.length === 1 ? new Mutex(servers[0], name) : new RedlockMutex(servers, name)
      await mutex.acquire()
      await body()
      await mutex.release()
    }
  },
}

async function work(worker, stem, start, { seconds, hold, newNames, pause }, lines) {
  const now = () => Math.round((performance.now() - start) * 1000)
  for (let wanted = 0, cycle = 0; now() < seconds * 1e6; cycle++) {
    let held, left
    try {
      await withLock(newNames && !(pause && cycle % 10 === 9) ? `${stem}:${cycle}` : stem, async () => {
        held = now()
        if (hold || pause) await sleep(hold + pause)
        left = now()
      })
    } catch (error) {
      lines.push(`error ${error.message.split('\n')[0]}`)
      if (left === undefined) continue
    }
    const ended = now()
    lines.push(`lock ${worker} ${wanted} ${held} ${left} ${ended}`)
    if (pause) await sleep(pause)
    wanted = now()
  }
}

const withLock = await libraries[library]()
console.log('ready')
for await (const line of createInterface({ input: process.stdin })) {
  const [name, workers, seconds, hold, newNames, pause] = line.split(' ').map((word, i) => (i ? Number(word) : word))
  const lines = []
  const start = performance.now()
  await Promise.all(Array.from({ length: workers }, (_, i) =>
    work(i, hold ? name : name + i, start, { seconds, hold, newNames, pause }, lines)))
  console.log([...lines, 'done'].join('\n'))
}
process.exit()
