// The examples of the guides, one function a page. Run one with: node guides.mjs waiting
import { setTimeout } from 'node:timers/promises'
import { connect, LockError } from 'quorumlock'

const locks = connect() // the servers in QUORUMLOCK_NODES

/** @type {Record<string, () => Promise<void>>} */
const pages = {
  async waiting() {
    // --8<-- [start:waiting]
    try {
      await locks.using('printer', { wait: 10_000 }, () => console.log('printing'))
    } catch (error) {
      if (!(error instanceof LockError && error.code === 'contended')) throw error
      console.log('somebody else is printing: try again later')
    }
    // --8<-- [end:waiting]
  },

  async 'quick-release'() {
    await locks.using('printer', { wait: 10_000 }, (lock) => {
      console.log('printing')
      lock.release().catch(console.error)
    })
  },

  async leader() {
    // --8<-- [start:leader]
    const election = locks.elect('scheduler', { rejoin: true }).on('error', console.error)
    /** @type {(term: number, signal: AbortSignal) => Promise<void>} */
    const lead = async (term, signal) => {
      while (!signal.aborted) await scheduleNextJob(term)
    }
    let leading
    election.on('elected', (term, signal) => (leading = lead(term, signal)))
    await waitForShutdown()
    await election.resign()
    await Promise.allSettled([leading]) // The last step may still need other locks.
    await locks.shutdown()
    // --8<-- [end:leader]
  },

  async semaphores() {
    // --8<-- [start:semaphores]
    await locks.using('crawler', { slots: 5, wait: 3600_000 }, async (lock) => {
      await crawl(lock.slot) // 0 to 4
    })
    // --8<-- [end:semaphores]
  },

  async 'read-write'() {
    // --8<-- [start:read-write]
    await locks.using('prices', { wait: 60_000, shared: true }, async () => {
      await readPrices()
    })
    // --8<-- [end:read-write]
  },

  async 'run-once'() {
    // --8<-- [start:run-once]
    const run = await locks.once('nightly:stock', 24 * 3600_000, async () => {
      console.log('writing the report')
    })
    if (!run.ran) console.log('already done by', run.by)
    // --8<-- [end:run-once]
  },

  async several() {
    // --8<-- [start:several]
    await locks.using(['account:7', 'account:42'], { wait: 5_000 }, async () => {
      await moveMoney(7, 42, 100)
    })
    // --8<-- [end:several]
  },

  async 'hand-over'() {
    // --8<-- [start:hand-over]
    // In the sender. Put `text` into your queue.
    const lock = await locks.acquire('video:7', { ttl: 60_000 })
    const text = lock.handOver()

    // In the receiver:
    const adopted = await locks.adopt(text)
    try {
      await writeVideo(adopted.fence)
    } finally {
      await adopted.release()
    }
    // --8<-- [end:hand-over]
  },

  async 'long-jobs'() {
    // --8<-- [start:long-jobs]
    await locks.using('import', { ttl: 30_000 }, async (lock) => {
      for (let part = 1; part <= 10 && lock.held; part++) {
        console.log('importing part', part)
      }
    }) // throws if the lock was lost
    // --8<-- [end:long-jobs]
  },

  async labels() {
    // --8<-- [start:labels]
    await locks.using('orders:42', { label: 'Ann' }, async () => {
      // In any process:
      const { label } = await locks.inspect('orders:42')
      if (label) console.log(label, 'is editing order 42')
    })
    // --8<-- [end:labels]
  },

  async 'database-row'() {
    // --8<-- [start:database-row]
    await locks.using('accounts:7', { wait: 5_000 }, async (lock) => {
      const rows = await updateBalance(7, 100, lock.fence) // the UPDATE above
      if (rows === 0) console.error('refused: a later holder has written')
    })
    // --8<-- [end:database-row]
  },
}

// These stand for your own work.

/** @param {number | null} account */
async function crawl(account) {
  console.log('crawling with account', account)
}

async function readPrices() {
  console.log('reading the prices')
}

/** @param {number} from @param {number} to @param {number} sum */
async function moveMoney(from, to, sum) {
  console.log('moving', sum, 'from', from, 'to', to)
}

/** @param {number} fence */
async function writeVideo(fence) {
  console.log('encoding with token', fence)
}

/** @param {number} account @param {number} balance @param {number} fence */
async function updateBalance(account, balance, fence) {
  console.log('account', account, 'has', balance, 'with token', fence)
  return 1
}

let scheduled = false

/** @param {number} term */
async function scheduleNextJob(term) {
  if (!scheduled) console.log('scheduling in term', term)
  scheduled = true
  await setTimeout(10)
}

async function waitForShutdown() {
  while (!scheduled) await setTimeout(10)
}

if (!Object.hasOwn(pages, process.argv[2])) throw new Error('usage: node guides.mjs PAGE')
await pages[process.argv[2]]()
