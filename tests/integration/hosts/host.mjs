// host.mjs WAY: works under a lock until SIGTERM. For test_shutdown.py.
import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from 'quorumlock'

globalThis.work = async () => {
  for (let i = 0; i < 100; i++) {
    console.log((performance.timeOrigin + performance.now()) / 1000)
    await sleep(20)
  }
}

const way = process.argv[2]
if (way === 'recipe') {
  await import('./recipe.mjs')
} else {
  const locks = connect()
  process.once('SIGTERM', async () => {
    await locks.close()
    if (way === 'exits') process.exit(0)
  })
  if (way === 'leader') locks.elect('import').on('elected', globalThis.work)
  if (way === 'exits') await locks.using('import', { wait: Infinity }, globalThis.work)
}
