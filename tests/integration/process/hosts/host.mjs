// host.mjs STOP WAY: holds a lock in this way until SIGTERM. For test_shutdown.py, which fills in the recipes.
import { existsSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from 'quorumlock'

const [stop, way] = process.argv.slice(2)
const wait = Infinity

async function work() {
  for (let left = 40; left > 0; left -= existsSync('signalled')) {
    console.log((performance.timeOrigin + performance.now()) / 1000)
    await sleep(20)
  }
  console.log('done')
}

async function under(lock, end = lock.release) {
  await work()
  await end.call(lock)
}

globalThis.hold = (locks) => {
  console.log('ready')
  const acquire = (name = 'r', slots = undefined) => locks.acquire(name, { wait, slots })
  return {
    block: () => locks.using('r', { wait }, work),
    handle: () => acquire().then(under),
    // What `await using` does, which Node.js has only since version 24.
    disposed: () => acquire().then((lock) => under(lock, lock[Symbol.asyncDispose])),
    several: () => acquire(['r', 's']).then(under),
    slot: () => acquire('r', 1).then(under),
    adopted: () => acquire().then((lock) => locks.adopt(lock.handOver())).then(under),
    job: () => locks.once('r', 60_000, work, { again: true, passLock: false }),
    leader: () => locks.elect('r', { rejoin: true }).on('error', console.error).on('elected', work),
  }[way]()
}

/** Takes its second lock after the signal. */
globalThis.processOrder = async (locks) => {
  console.log('charged')
  while (!existsSync('signalled')) await sleep(20)
  await locks.using('stock', { wait }, () => console.log('shipped'))
}

if (stop === 'recipe') {
  await import(`./${way}.mjs`)
} else if (stop === 'shutdown') {
  const locks = connect()
  process.once('SIGTERM', () => locks.shutdown())
  await globalThis.hold(locks)
} else if (stop.startsWith('nest')) {
  const [{ Module }, { NestFactory }] = [await import('@nestjs/common'), await import('@nestjs/core')]
  const locks = connect()
  class Recipe { /* NEST */ }
  class Closes { onApplicationShutdown() { return locks.close() } }
  class Resigns { onModuleDestroy() { return held.resign() } }
  class App {}
  Module({ providers: [stop === 'nest' ? Recipe : way === 'leader' ? Resigns : Closes] })(App)
  const app = await NestFactory.createApplicationContext(App, { logger: false })
  app.enableShutdownHooks()
  const held = globalThis.hold(locks)
} else {
  const locks = connect()
  process.once('SIGTERM', async () => {
    await locks.close()
    if (stop === 'exits') process.exit(0)
  })
  await globalThis.hold(locks)
}
