// Programs for the Node.js package. Usage: cases.mjs CASE, with servers in QUORUMLOCK_NODES.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from 'quorumlock'

const [locks, others] = [connect(), connect()]

const cases = {
  async a_job_gets_its_lock_only_for_a_required_parameter() {
    const seen = []
    await locks.once('a', 60_000, (day = 'today') => seen.push(day))
    await locks.once('b', 60_000, (lock) => seen.push(lock.held))
    assert.deepEqual(seen, ['today', true])
  },

  async a_leader_whose_loop_is_aborted_by_a_loss_leads_again() {
    const election = locks.elect('scheduler', { ttl: 2000 })
    process.on('unhandledRejection', (error) => assert.equal(error.name, 'AbortError'))
    election.on('elected', (term, signal) => sleep(600_000, null, { signal }))
    const [first] = await once(election, 'elected')
    const again = once(election, 'elected')
    await others.breakLock('scheduler', (await others.inspect('scheduler')).holder, 'operator')
    assert.ok((await again)[0] > first)
    await election.resign()
  },

  async a_sender_extends_and_cancels() {
    const lock = await locks.acquire('video', { wait: 20_000 })
    const { token } = lock
    const adopted = await others.adopt(lock.handOver())
    await locks.extend('video', token, 40_000)
    await locks.breakLock('video', token, 'cancel button')
    await assert.rejects(adopted.extend(30_000), { code: 'lost' })
  },
}

await cases[process.argv[2]]()
await Promise.all([locks.close(), others.close()])
