// Run by bindings/node/test, in a project where the package is installed.
import assert from 'node:assert/strict'
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { createConnection } from 'node:net'
import { after, before, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { runInNewContext } from 'node:vm'
import { connect, LockError } from 'quorumlock'

// ---- servers ----

class OwnServers {
  async start() {
    this.launcher = spawn('python3', ['redis_servers.py', '--count', '3'], { stdio: ['pipe', 'pipe', 'inherit'] })
    this.started = JSON.parse(await once(this.launcher.stdout, 'data'))
    this.sockets = this.started.map(({ socket }) => socket)
    this.uris = this.sockets.map((socket) => `unix://${socket}`).join()
    return this
  }

  /** Sends a command to these servers, and returns their replies. */
  send(command, servers = [0, 1, 2]) {
    return Promise.all(servers.map(async (i) => {
      const connection = createConnection(this.sockets[i])
      connection.write(`${command}\r\n`)
      const [reply] = await once(connection, 'data')
      connection.destroy()
      return String(reply).trim()
    }))
  }

  signal(signal, servers = [0, 1, 2]) {
    for (const i of servers) process.kill(this.started[i].pid, signal)
  }

  async stop() {
    this.launcher.stdin.end()
    if (this.launcher.exitCode === null) await once(this.launcher, 'exit')
  }
}

// See tests/install/cross/binding_tests.py.
const Servers = existsSync('launcher.port') ? (await import('./launched.mjs')).Servers : OwnServers

let servers, locks, patient
before(async () => {
  servers = await new Servers().start()
  process.env.QUORUMLOCK_NODES = servers.uris
  locks = connect(servers.uris)
  patient = connect(servers.uris, { nodeTimeout: 5000 }) // For short TTLs: one second would leave a reply only 50 ms.
})
after(async () => {
  await locks.close()
  await patient.close()
  await servers.stop()
})

const takenByAnother = (name, ttl = 60_000) => servers.send(`SET ${name} another PX ${ttl}`)
const keysOf = async (name) => (await servers.send(`EXISTS ${name}`)).join()
const code = (expected) => (error) => {
  assert(error instanceof LockError, error)
  assert.equal(error.code, expected, error.message)
  return true
}

async function eventually(condition, limit = 30_000) {
  for (const end = Date.now() + limit; !await condition(); await sleep(10)) assert(Date.now() < end, `${condition}`)
}

/** A release returns when a majority has deleted the key. The limit is far below the default TTL. */
const gone = (name) => eventually(async () => await keysOf(name) === ':0,:0,:0', 10_000)

/** Runs a program of its own. Returns what it wrote. */
async function run(program, ...flags) {
  const options = { timeout: 30_000 }
  return promisify(execFile)(process.execPath, [...flags, '-e',
    `const { connect } = require('quorumlock'); (async () => { ${program} })()`], options)
}

// ---- what all languages must do ----

const camel = (name) => name.replace(/_(.)/g, (_, letter) => letter.toUpperCase())
const dispose = Symbol.asyncDispose

async function play({ options = {}, steps }) {
  const own = await new Servers().start()
  const open = (given, uris = own.uris) =>
    connect(uris, Object.fromEntries(Object.entries(given).map(([name, value]) => [camel(name), value])))
  let service = open(options)
  const named = {}
  const unnamed = []
  const ok = async (promise) => void await promise
  const keep = (as, lock) => void (as ? named[as] = lock : unnamed.push(lock))
  // Each returns what the step expects, or nothing for `ok`.
  const actions = {
    freeze: (step) => own.signal('SIGSTOP', step.servers),
    resume: (step) => own.signal('SIGCONT', step.servers),
    kill: (step) => own.signal('SIGKILL', step.servers),
    set: (step) => ok(own.send(`SET ${step.key} "${step.value}" PX ${step.ttl}`, step.servers)),
    delete: (step) => ok(own.send(`DEL ${step.key}`, step.servers)),
    password: (step) => ok(own.send(`CONFIG SET requirepass ${step.value}`, step.servers)),
    sleep: (step) => sleep(step.ms),
    async acquire({ name, ttl, wait, renew, slots, permits, shared, fence, label, as, ...step }) {
      if (step.renew_every ?? step.max_hold) renew = { every: step.renew_every, maxHold: step.max_hold }
      if (wait === 'forever') wait = Infinity
      const signal = step.cancel_after && AbortSignal.timeout(step.cancel_after)
      try {
        keep(as, await service.acquire(name, { ttl, wait, renew, slots, permits, shared, fence, label, signal }))
      } catch (error) {
        if (error !== signal?.reason) throw error
        return 'cancelled'
      }
    },
    fences({ lock, count }) {
      const { fences } = named[lock]
      assert.equal(fences.length, count)
      assert(fences.every((fence) => fence > 0))
    },
    slots: (step) => named[step.lock].slots,
    async usage({ name, slots }) {
      const { slotsInUse, waiting } = await service.inspect(name, { slots })
      return [slotsInUse, waiting]
    },
    held: (step) => named[step.lock].held,
    extend: (step) => named[step.lock].extend(step.ttl),
    downgrade: (step) => named[step.lock].downgrade(),
    release: (step) => named[step.lock].release(),
    release_after: (step) => named[step.lock].releaseAfter(step.delay),
    detach: (step) => named[step.lock].detach(),
    end: (step) => named[step.lock][dispose](),
    async lost(step) {
      const { signal } = named[step.lock]
      if (!signal.aborted) await once(signal, 'abort', { signal: AbortSignal.timeout(step.within) })
    },
    grows(step) {
      const fences = step.locks.map((lock) => named[lock].fence)
      fences.reduce((last, next) => (assert(next > last, `${fences}`), next))
    },
    inspect: async (step) => assert.equal(
      (await service.inspect(step.name)).holder, named[step.holder]?.token ?? null),
    async label({ name, of_leader: ofLeader, is }) {
      const seen = ofLeader ? (await service.observeLeader(name).next()).value : await service.inspect(name)
      assert.equal(seen.label, is)
    },
    async expires({ name, between: [least, most] }) {
      const { holder, remaining } = await service.inspect(name)
      assert(holder && remaining >= least && remaining <= most, `${remaining}`)
    },
    token: (step) => service.release(step.name, named[step.lock].token),
    extend_token: (step) => service.extend(step.name, named[step.lock].token, step.ttl),
    break: (step) => service.breakLock(step.name, named[step.lock].token, step.by),
    async once({ job, period, succeeds, again, label, run_key: runKey }) {
      const failure = new Error('the job fails')
      const work = async () => {
        if (label) await actions.label({ name: job, is: label })
        assert(succeeds, failure)
      }
      try {
        const { ran } = await service.once(job, period, work,
          { again, label, passLock: false, ...runKey && { runKey } })
        return ran ? 'ran' : 'skipped'
      } catch (error) {
        if (error !== failure) throw error
        return 'ran'
      }
    },
    history: async (step) => (await service.jobHistory(step.job)).runs.map(({ outcome }) => outcome),
    async nodes({ expect }) {
      await eventually(async () => (await service.nodes()).filter(({ ready }) => ready).length === expect)
      return expect
    },
    set_password: (step) => service.setPassword(step.value),
    metric({ name, least }) {
      const series = new RegExp(`^${name.replaceAll('.', '_')}(?:_total)?(?:{.*})? (\\S+)$`, 'gm')
      return eventually(() => [...service.metrics().matchAll(series)].reduce((sum, [, n]) => sum + Number(n), 0) >= least)
    },
    async open(step) {
      const old = service
      service = open(step.options, step.uris)
      await old.close()
    },
    async adopt({ lock, ttl, renew, label, as }) {
      keep(as, await service.adopt(Buffer.from(named[lock].handOver()), { ttl, renew, label }))
    },
    elect({ name, ttl, as }) {
      const its = named[as] = { election: service.elect(name, { ttl }), events: [], term: 0 }
      its.election.on('lost', () => its.events.push('lost')).on('error', (error) => its.events.push(error.code))
      its.election.on('elected', (term) => {
        its.events.push(term > its.term ? 'elected' : 'a term that did not grow')
        its.term = term
      })
    },
    async event({ election, within }) {
      const { events } = named[election]
      for (const end = Date.now() + within; events.length === 0 && Date.now() < end;) await sleep(10)
      return events.shift() ?? 'none'
    },
    async leads(step) {
      const event = named[step.election].election.leads ? 'elected' : await actions.event(step)
      return { elected: 'yes', none: 'no' }[event] ?? event
    },
    resign: (step) => named[step.election].election.resign(),
    leader: async (step) => (await service.observeLeader(step.name).next()).value.holder !== null,
    close: () => service.close(),
    close_now: () => service.closeNow(),
    async work({ kind, name, ttl, as }) {
      const its = named[as] = {}
      await new Promise((begun, failed) => {
        const body = () => new Promise((resolve) => begun(its.finish = resolve))
        if (kind === 'term') return service.elect(name, { ttl }).on('elected', body)
        its.result = kind === 'job' ? service.once(name, 60_000, body, { ttl, passLock: false }) : service.using(name, { ttl }, body)
        its.result.catch(failed)
      })
    },
    async finish({ work }) {
      named[work].finish()
      await named[work].result
    },
  }
  const outcome = async (step) => {
    try {
      return await actions[step.do](step) ?? 'ok'
    } catch (error) {
      const kinds = error.code === 'invalid_argument' ? [RangeError, TypeError] : [LockError]
      if (!kinds.some((kind) => error instanceof kind)) throw new Error(`in step ${JSON.stringify(step)}`, { cause: error })
      assert(error.message.includes(camel(step.argument ?? '')), error)
      return error.code
    }
  }
  try {
    for (const step of steps) {
      assert.deepEqual({ step, outcome: await outcome(step) }, { step, outcome: step.expect ?? 'ok' })
    }
  } finally {
    await service.closeNow().catch(() => {})
    await own.stop()
  }
}

const { scenarios, extended } = JSON.parse(readFileSync('scenarios.json'))
for (const scenario of [...scenarios, ...extended]) {
  // A failure that nobody listens for is an uncaught exception here, so a program of its own plays `failing_leader`.
  test(scenario.name, { skip: scenario.needs && `Node.js lacks: ${scenario.needs}` }, () => play(scenario))
}

// ---- locks in blocks ----

test('using() returns the result, renews the lock and releases it', async () => {
  const result = await patient.using('using', { ttl: 1000 }, async (lock) => {
    await sleep(1500)
    assert(lock.held)
    return 7
  })
  assert.equal(result, 7)
  await patient.using('using', { ttl: 1000, renew: undefined }, () => sleep(1100))
  assert.equal(await patient.using('using', (lock) => lock.name), 'using')
  await gone('using')
})

test('using() throws `lost` if the lock was lost, but an error of the function first', async () => {
  const lose = () => servers.send('DEL lose')
  await assert.rejects(patient.using('lose', lose), code('lost'))
  const mine = new Error('mine')
  await assert.rejects(patient.using('lose', async () => { await lose(); throw mine }), mine)
  await assert.rejects(patient.using('lose', async () => { throw mine }), mine)
  await gone('lose')
  await assert.rejects(patient.using('lose', { ttl: 300, wait: 20_000, renew: false }, () => sleep(400)), code('lost'))
  const own = connect()
  assert(await own.using('lose', (lock) => own.close().then(() => lock.held)))
  await gone('lose')
})

test('using() renews and releases a lock that was downgraded', async () => {
  await locks.using('downgraded', { ttl: 1000 }, async (lock) => {
    const { fence, signal } = lock
    await lock.downgrade()
    await locks.using('downgraded', { shared: true }, () => sleep(1500))
    assert(lock.fence > fence && !signal.aborted)
  })
  await gone('downgraded')
})

test('a disposed lock is released once, and a lost one is an error', async () => {
  const lock = await locks.acquire('dispose')
  await lock[Symbol.asyncDispose]()
  await lock[Symbol.asyncDispose]()
  await gone('dispose')
  const lost = await locks.acquire('dispose')
  await servers.send('DEL dispose')
  await assert.rejects(lost[Symbol.asyncDispose](), (error) => code('lost')(error) && /does not hold the lock/.test(error.message))
})

test('the signal of a lost lock has the reason', async () => {
  const lock = await patient.acquire('signal', { ttl: 300, wait: 20_000, renew: false })
  if (!lock.signal.aborted) await once(lock.signal, 'abort')
  code('lost')(lock.signal.reason)
  const released = await patient.acquire('signal', { ttl: 1000, wait: 20_000 })
  const { signal } = released
  await released.release()
  await sleep(1100)
  assert.equal(signal.aborted, false)
})

test('tryAcquire() returns null while another client holds the lock', async () => {
  await takenByAnother('try')
  assert.equal(await locks.tryAcquire('try'), null)
  await assert.rejects(locks.tryAcquire('try', { wait: 60_000 }), { code: 'invalid_argument', message: /never waits/ })
})

test('once() waits for a run on another machine, even if `wait` is undefined', async () => {
  const other = connect()
  let started = false
  const first = other.once('job', 3600_000, () => {
    started = true
    return sleep(200)
  })
  await eventually(() => started)
  assert.equal((await locks.once('job', 3600_000, () => {}, { wait: undefined })).ran, false)
  await first
  await other.close()
})

test('once() passes the lock to a job that takes it, and reports its loss', async () => {
  await assert.rejects(patient.once('job lock', 60_000, async ({ fence, signal }) => {
    assert(fence > 0)
    await servers.send('DEL "job lock"')
    await sleep(30_000, null, { signal })
  }, { ttl: 1000 }), (error) => code('lost')(error.cause))
  const { ran } = await patient.once('job lock', 60_000, (day = 'today') => assert.equal(day, 'today'))
  assert(ran)
})

test('once() runs different keys side by side', async () => {
  let started = 0
  const job = async () => {
    for (started++; started < 3;) await sleep(10)
  }
  const runs = await Promise.all([...'abcabc'].map((runKey) => locks.once('side by side', 60_000, job, { runKey, parallel: true })))
  assert.equal(runs.filter((run) => run.ran).length, 3)
  await assert.rejects(locks.once('side by side', 60_000, job, { parallel: true }), /needs a run key/)
})

test('once() runs a job once for each key, whatever it returns', async () => {
  const ran = []
  for (const runKey of ['a', 'b', 'a']) ran.push((await locks.once('keys', 60_000, () => false, { runKey })).ran)
  assert.deepEqual(ran, [true, true, false])
  const { runs, lastSuccess, lastFailure, overdue } = await locks.jobHistory('keys')
  assert.deepEqual([runs.length, lastSuccess.runKey, lastFailure, overdue], [2, 'b', null, false])
  assert((await locks.once('keys', 60_000, () => {}, { runKey: 'a', again: true })).ran)
  for (const runKey of ['', undefined]) await assert.rejects(locks.once('keys', 60_000, () => {}, { runKey }), /runKey/)
})

test('a wrapped job gets its lock with passLock, and warns without it', async () => {
  const job = '(...args) => console.log(typeof args[0]?.fence)'
  for (const [passLock, printed, warning] of [[true, 'number', /^$/], [false, 'undefined', /^$/], [undefined, 'undefined', /passLock/]]) {
    const { stdout, stderr } = await run(`await connect('memory:').once('a', 60_000, ${job}, { passLock: ${passLock} })`)
    assert.equal(stdout.trim(), printed)
    assert.match(stderr, warning)
  }
})

test('once() warns only of a job whose parameters are all optional', async () => {
  const quiet = ['() => {}', 'async () => {}', 'function report( ) {}', 'async function () {}', '({ run() {} }).run', '(() => {}).bind(null)']
  const program = (jobs) => `for (const job of [${jobs}]) await connect('memory:').once('a', 60_000, job)`
  assert.equal((await run(program(quiet))).stderr, '')
  assert.match((await run(program(['(day = Date.now()) => {}']))).stderr, /passLock/)
})

test('once() returns the result of a job that ran here', async () => {
  const report = { rows: 3 }
  assert.equal((await locks.once('result', 60_000, async () => report)).result, report)
  const skipped = await locks.once('result', 60_000, () => report)
  assert(!skipped.ran && !('result' in skipped))
})

test('every time may be a Temporal.Duration', { skip: !globalThis.Temporal }, async () => {
  const of = globalThis.Temporal.Duration.from
  const service = connect('memory:', { maxTtl: of('PT1H'), nodeTimeout: of('PT5S'), outageGrace: of('PT0S') })
  const minutesLeft = async (name) => Math.round((await service.inspect(name)).remaining / 60_000)
  const lock = await service.acquire('a', { ttl: of('PT2M'), wait: of('PT1S'), renew: { every: of('PT1M'), maxHold: of('P1D') } })
  assert.equal(await minutesLeft('a'), 2)
  await assert.rejects(service.acquire('a', { wait: of({ microseconds: 20_500 }) }), code('contended'))
  assert.equal(await service.tryAcquire('a', { wait: of('PT0S') }), null)
  await lock.extend(of('PT3M'))
  assert.equal(await minutesLeft('a'), 3)
  await service.extend('a', lock.token, of('PT4M'))
  assert.equal(await minutesLeft('a'), 4)
  const adopted = await service.adopt(lock.handOver(), { ttl: of('PT5M') })
  assert.equal(await minutesLeft('a'), 5)
  await adopted.releaseAfter(of('PT6M'))
  assert.equal(await minutesLeft('a'), 6)
  const { countsFor } = await service.once('job', of('P1W5D'), () => {})
  assert.equal(Math.round(countsFor / 86_400_000), 10) // Five sixths of the period.
  const election = service.elect('e', { ttl: of('PT7M') })
  await once(election, 'elected')
  assert.equal(await minutesLeft('e'), 7)
  await election.resign()

  await assert.rejects(service.once('job', of('P1M'), () => {}), { name: 'RangeError', message: /period.*months/ })
  await assert.rejects(service.acquire('b', { ttl: of('-PT1S') }), { name: 'RangeError', message: /ttl/ })
  await assert.rejects(service.tryAcquire('b', { wait: of('PT1S') }), /never waits/)
  await assert.rejects(service.acquire('b', of('PT1S')), /such as { ttl: 30_000 }, not an instance of Duration/)
  await assert.rejects(service.acquire('b', { renew: of('PT1S') }), /renew must be/)
  await service.shutdown({ timeout: of('PT20S') })
})

// ---- cancelling ----

test('a signal cancels a waiting acquire with its reason', async () => {
  const holder = await locks.acquire('cancel')
  const reason = new Error('enough')
  const controller = new AbortController()
  const waiting = Array.from({ length: 20 }, () =>
    locks.acquire('cancel', { wait: 60_000, signal: controller.signal }))
  setTimeout(() => controller.abort(reason), 50)
  for (const { reason: error } of await Promise.allSettled(waiting)) assert.equal(error, reason)
  await assert.rejects(locks.acquire('cancel', { signal: AbortSignal.abort() }), { name: 'AbortError' })
  await holder.release()
  const next = await locks.acquire('cancel', { wait: 5000, signal: new AbortController().signal })
  await next.release()
  // jsdom's signals, for example, are not Node's own.
  const foreign = { aborted: false, addEventListener() {}, removeEventListener() {} }
  for (const signal of [null, foreign]) await (await locks.acquire('cancel', { wait: 5000, signal })).release()
})

// ---- errors ----

test('errors have a code, the replies of the servers, and a stack that shows the caller', async () => {
  await takenByAnother('errors')
  const error = await locks.acquire('errors').catch((e) => e)
  code('contended')(error)
  assert.match(error.stack, /tests\.mjs/)
  assert.match(error.message, /^errors: /)
  assert.equal(error.nodes.length, 3)
  assert(error.nodes.some(({ vote, cause }) => vote === 'refused' && cause))
  assert(error.holderRemaining > 0)
  const nobody = connect('redis://127.0.0.1:1', { connectTimeout: 100 })
  await assert.rejects(nobody.acquire('errors'), code('no_quorum'))
  await assert.rejects(nobody.inspect('errors'), code('no_quorum'))
  assert.equal((await nobody.nodes())[0].ready, false)
  await nobody.close()
  await nobody.close()
  await assert.rejects(nobody.acquire('errors'), code('closed'))
})

test('an open service takes a new password', async () => {
  const token = 't'.repeat(5000)
  await servers.send(`ACL SETUSER rotating on >${token} ~* +@all`)
  const own = connect(servers.uris.replaceAll('://', '://rotating:expired@'))
  await own.setPassword(token)
  const lock = await own.acquire('rotating', { wait: 30_000 })
  await assert.rejects(own.setPassword('wrong', (await own.nodes())[0].name), /refused/)
  await assert.rejects(own.setPassword({ token: 'sesame' }), ({ message }) => !message.includes('sesame'))
  await lock.release()
  await own.close()
})

test('a provider supplies a fresh password for each connect', async () => {
  const own = await new Servers().start()
  let password
  const accept = (next) => own.send(`ACL SETUSER app on resetpass >${password = next} ~* +@all`)
  await accept('first')
  const asked = new Set()
  const passwordProvider = async (node) => {
    asked.add(node)
    await eventually(() => asked.size === 3) // A slow call delays no other.
    return password
  }
  const service = connect(own.uris.replaceAll('://', '://app:unused@'), { passwordProvider })
  try {
    await service.using('provided', { wait: 30_000 }, async (lock) => {
      await accept('second')
      await own.send('CLIENT KILL USER app')
      await eventually(async () => (await own.send('CLIENT LIST')).every((list) => list.includes('user=app')))
      await eventually(() => lock.extend(60_000).then(() => true, () => false))
    })
    assert.deepEqual([...asked].sort(), [...own.sockets].sort())
  } finally {
    await service.close().catch(() => {})
    await own.stop()
  }
})

test('a provider that fails shows no secret, and does not keep the process alive', async () => {
  assert.throws(() => connect('memory:', { passwordProvider: 'sesame' }), /passwordProvider must be a function$/)
  const cases = { "() => { throw new URIError('sesame') }": /URIError/, "async () => 'sesame\\0'": /must be a string/,
    '() => Promise.reject()': /password/ }
  for (const [provider, why] of Object.entries(cases)) {
    const { stdout, stderr } = await run(`const locks = connect(undefined, { passwordProvider: ${provider} })
      await locks.acquire('a').catch((error) => console.log(error.message))`)
    assert.match(stdout, why)
    assert.doesNotMatch(stdout + stderr, /sesame/)
  }
})

test('locks and elections stay usable after their service has ended', async () => {
  const own = connect('memory:')
  const [released, kept] = [await own.acquire('a'), await own.acquire('b')]
  const election = own.elect('c')
  await Promise.all([once(election, 'elected'), released.release()])
  await own.closeNow()
  await election.resign()
  await released[dispose]()
  await assert.rejects(kept[dispose](), code('closed'))
  await assert.rejects(kept.extend(1000), code('closed'))
  const late = own.elect('c')
  assert.equal(late.leads, false)
  await late.resign()
})

test('wrong arguments are refused, and the message names them', async () => {
  const refused = (call, message) => assert.rejects(async () => call(), (error) => {
    assert(error instanceof TypeError || error instanceof RangeError, error)
    assert.match(error.message, message)
    return error.code === 'invalid_argument'
  })
  await refused(() => connect('http://host'), /http/)
  await refused(() => connect(servers.uris, { timeout: 5 }), /"timeout".*nodeTimeout/)
  await refused(() => connect(servers.uris, { restartGuard: 'on' }), /restartGuard/)
  await connect('memory:', { restartGuard: 'auto' }).close()
  await refused(() => connect(['']), /is empty/)
  await refused(() => locks.acquire(5), /string, not 5/)
  await refused(() => locks.acquire(['a', 5]), /string, not 5/)
  await refused(() => locks.acquire(['a', 'b'], { slots: 2 }), /slots.*single name/)
  await refused(() => locks.acquire('a\0b'), /null character/)
  await refused(() => locks.acquire(new Array(100)), /string, not undefined/)
  await refused(() => locks.acquire(new Array(5_000_000)), /5000000 names; 1 .. 100/)
  await refused(() => locks.acquire('a', 5000), /ttl: 30_000.*5000/)
  await refused(() => locks.acquire('a', null), /ttl: 30_000.*null/)
  await refused(() => locks.acquire('a', { ttl: '30s' }), /ttl.*'30s'/)
  for (const ttl of [0, 0.5, -1]) await refused(() => locks.acquire('a', { ttl }), /ttl.*at least 10 ms/)
  await refused(() => locks.acquire('a', { ttl: 90_000_000 }), /ttl.*within 10 ms/)
  await refused(() => locks.acquire('a', { renew: { every: 0 } }), /renew\.every.*at least 1 ms/)
  for (const slots of [0, 1.5, 2 ** 32]) await refused(() => locks.acquire('a', { slots }), /slots.*1 \.\. 1000/)
  await refused(() => locks.acquire('a', { slots: '2' }), /slots.*'2'/)
  await refused(() => locks.acquire([]), /0 names/)
  for (const wrong of [{ wait: -1 }, { permits: 0 }, { renew: { every: -1 } }, { renew: { maxHold: 0 } }, { ttl: 9 }]) {
    await assert.rejects(locks.acquire('a', wrong), RangeError)
  }
  assert.throws(() => locks.elect('a', { ttl: 1 }), RangeError)
  for (const option of ['maxTtl', 'nodeTimeout', 'connectTimeout', 'minValidity', 'drainTimeout', 'fenceRetention', 'retryDelay']) {
    assert.throws(() => connect('memory:', { [option]: -0.4 }), { name: 'RangeError', message: new RegExp(option) })
  }
  await refused(() => locks.acquire('a', { signal: new AbortController() }), /signal.*AbortSignal/)
  await refused(() => locks.once('a', 5000, () => {}, { slots: 2 }), /"slots"/)
  await refused(() => locks.acquire('a', { retryCount: 5 }), /"retryCount".*wait/)
  await refused(() => locks.using('a'), /function/)
})

test('errors show no password, and leave names as they are', async () => {
  const uri = 'redis://:hunter2@127.0.0.1:1'
  for (const wrong of [[{ options: { password: 'hunter2' } }], [[Buffer.from(uri)]], ['memory:', uri]]) {
    assert.throws(() => connect(...wrong), (error) => error instanceof TypeError && !/hunter2/.test(error.message))
  }
  await connect(new URL(uri)).close()
  assert.throws(() => connect(`${uri}?passwordFile=x`), /password_file/)
  await assert.rejects(locks.acquire(['max_ttl', 'max_ttl']), /max_ttl/)
})

// ---- code that looks right ----

test('an acquire that nobody awaits warns, and one that is awaited does not', async () => {
  const start = `const locks = connect('memory:'); const held = await locks.acquire('a');`
  const wrong = await run(`${start} if (locks.tryAcquire('a')) console.log('inside')`)
  assert.match(wrong.stderr, /Nobody awaits the acquire of "a"/)
  const right = await run(`${start} await Promise.all([locks.tryAcquire('a')]); locks.acquire('a').catch(() => {})
    const later = locks.tryAcquire('a'); await locks.nodes(); await later; await held.release()`)
  assert.equal(right.stderr, '')
})

test('awaiting an election warns, because it does not wait for the lead', async () => {
  const { stderr } = await run(`const locks = connect('memory:'); await locks.elect('a'); setTimeout(() => locks.close(), 50)`)
  assert.match(stderr, /does not wait until this process leads "a"/)
})

test('work that goes on after the release, and events that do not exist, warn', async () => {
  const cases = {
    "await locks.using('a', () => [1, 2].values().map(async (n) => n))": /lazy iterator/,
    "await locks.using('a', () => [1, 2].map(async (n) => n))": /^$/,
    "await locks.once('a', 60_000, () => (function* () {})())": /returned a generator/,
    "locks.elect('a').on('leader', () => {})": /no event "leader"/,
    "locks.on('loss', () => {})": /no event "loss"/,
    "if (locks.elect('a')) console.log('leading')": /Nothing has checked whether this process leads "a"/,
    "await locks.using('a', () => Promise.all([1])); locks.on('error', () => {}).elect('a').on('elected', () => {})": /^$/,
  }
  for (const [code, words] of Object.entries(cases)) {
    const { stderr } = await run(`const locks = connect('memory:'); ${code}; await locks.close()`)
    assert.match(stderr, words, code)
  }
})

/** Ways to return the promise of `step()` without awaiting it. */
const lists = {
  array: (step) => [step()],
  'after other items': (step) => [...Array(5000).fill(null), undefined, ...Array.from({ length: 5000 }, () => []), step()],
  sparse: (step) => Object.assign([], { [2 ** 32 - 2]: step() }),
  'in the last of many lists': (step) => [...Array.from({ length: 2000 }, () => [[Promise.resolve()]]), [[step()]]],
  'of another realm': (step) => [runInNewContext('(async (step) => { await step() })')(step)],
  'after a rejection': (step) => [Promise.reject(new Error('no mail server')), step()],
  nested: (step) => [[], [[step()]]],
  'in the value of a promise': (step) => [sleep(1).then(() => [step()])],
  growing: (step) => {
    const list = [sleep(1).then(() => { list.push(step()) })]
    return list
  },
  cyclic: (step) => {
    const list = [step()]
    list.push(list)
    return list
  },
}

test('using() and once() keep the lock for a list of promises, and fail with it', async () => {
  const failsUnder = async (call, list, kind) => {
    let held
    await assert.rejects(call((lock) => list(async () => {
      await sleep(10)
      held = lock.held
      throw new Error('no mail server')
    })), /no mail server/, kind)
    assert.equal(held, true, kind)
  }
  for (const [kind, list] of Object.entries(lists)) {
    await failsUnder((work) => locks.using('list', { wait: 20_000 }, work), list, kind)
    await failsUnder((job) => locks.once('list job', 60_000, job), list, kind)
  }
  for (const wrap of [(sent) => [{ sent }], (sent) => new Set([sent]), (sent) => new Map([['a', sent]])]) {
    await failsUnder((job) => locks.once('list job', 60_000, job), (step) => wrap(step()), String(wrap))
  }
  assert((await locks.once('list job', 60_000, (lock) => [sleep(1, lock)])).ran)
  assert(!(await locks.once('list job', 60_000, assert.fail)).ran)
})

test('a query is run only if it is the result itself', async () => {
  let reads = 0
  class Lazy extends Promise { then() { assert.fail('the query has run') } }
  const query = { get then() { reads++; return (resolve) => resolve('rows') } }
  const list = [sleep(1), query, new Lazy(() => {})]
  assert.equal(await locks.using('query', () => list), list)
  assert((await locks.once('query job', 60_000, () => ({ query, list }))).ran)
  assert.equal(reads, 0)
  assert.equal(list[1], query)
  assert.equal(await locks.using('query', () => query), 'rows')

  const { promise, resolve } = Promise.withResolvers()
  await using election = locks.elect('query leader').on('elected', () => ({ then: (done) => done(resolve(election.leads)) }))
  assert(await promise)
})

test('using() leaves the promises in an object, a Map or a Set alone, and opens no Proxy', async () => {
  const old = Promise.reject(new Error('handled long ago'))
  old.catch(() => {})
  const { proxy, revoke } = Proxy.revocable([], {})
  revoke()
  for (const data of [{ old }, new Map([['a', old]]), new Set([old]), [new Set([old])], [proxy]]) {
    assert.equal(await locks.using('data', () => data), data)
  }
  assert((await locks.once('data job', 60_000, () => [proxy])).ran)
})

test('only a sample of a large result is searched', async () => {
  let opened = 0
  const row = () => Object.defineProperty([], 0, { get: () => ++opened })
  const rows = Array.from({ length: 5000 }, row)
  await locks.using('rows', () => [Promise.resolve(rows)])
  assert((await locks.once('rows job', 60_000, () => ({ rows }))).ran)
  assert(opened > 0 && opened < 1000, `${opened} reads`)
})

test('a list of promises from a listener keeps the lock of its term', async () => {
  const { promise, resolve } = Promise.withResolvers()
  const election = locks.elect('listed').on('elected', () => [promise])
  await once(election, 'elected')
  await election.resign()
  assert((await locks.inspect('listed')).holder)
  resolve()
  await gone('listed')
})

test('a listener that comes late still finds out that the process leads', async () => {
  const election = locks.elect('late')
  while (!(await locks.inspect('late')).holder) await locks.nodes()
  await locks.inspect('late')
  const terms = []
  election.on('elected', (term) => terms.push(term))
  await once(election, 'elected')
  election.on('elected', assert.fail)
  await locks.nodes()
  assert.deepEqual(terms, [election.term])
  await election.resign()
})

test('a program that has asked `leads` does not start its work twice', async () => {
  const election = locks.elect('asked')
  await eventually(() => election.leads)
  election.on('elected', assert.fail)
  await locks.inspect('asked')
  assert(election.leads)
  await election.resign()
})

test('the habits of other libraries work or are refused', async () => {
  assert(await locks.using('habits', (lock) => lock.remaining, { ttl: 20_000 }) <= 20_000)
  const signal = await locks.using('habits', (lock) => assert.equal(lock.aborted, false) ?? lock)
  assert.equal(signal.aborted, true)
  for (const method of ['acquire', 'tryAcquire', 'adopt', 'elect']) {
    assert.throws(() => locks[method]('habits', {}, () => {}), /does not call a function/)
  }
  for (const huge of [Number.MAX_SAFE_INTEGER, Number.MAX_VALUE, Infinity]) {
    assert(await locks.using('habits', { wait: huge, renew: { maxHold: huge } }, (lock) => lock.held))
  }
})

test('options and functions that cannot work are refused', async () => {
  await assert.rejects(locks.acquire('a', { shared: 'false' }), /shared must be true or false/)
  await assert.rejects(locks.using('a', async function* () {}), /generator/)
  await assert.rejects(locks.once('a', () => {}), /once\(name, period, job\)/)
  for (const [option, wrong] of Object.entries({ maxBacklog: 1, clientName: 'a b', retryDelay: 61_000, driftFactor: 1 })) {
    assert.throws(() => connect('memory:', { [option]: wrong }), new RegExp(option))
  }
})

test('several locks follow renew: false', async () => {
  const lock = await patient.acquire(['renew 1', 'renew 2'], { ttl: 1000, renew: false })
  await eventually(() => !lock.held)
})

test('strict refuses to leave a long lock alone', async () => {
  const strict = connect('memory:', { restartGuard: 'strict' })
  await strict.using('long', { ttl: 300_000 }, (lock) => {
    for (const method of ['detach', 'handOver']) assert.throws(() => lock[method](), /maxTtl/)
  })
  await strict.close()
})

test('names and tokens release any detached lock', async () => {
  for (const lock of [await locks.acquire('detach', { slots: 2 }), await locks.acquire(['detach 1', 'detach 2'])]) {
    lock.detach()
    assert.equal(lock.held, false)
    for (const [i, name] of lock.names.entries()) await locks.release(name, lock.tokens[i])
  }
})

test('a process that exits hands its locks to another one', async () => {
  const { stdout } = await run(`const locks = connect()
    console.log((await locks.acquire('hand over', { slots: 1 })).handOver())
    console.log((await locks.acquire(['hand, 1', 'händ 2'])).handOver())`)
  const [first, second] = stdout.split('\n')
  const [slot, several] = [await locks.adopt(first), await locks.adopt(second)]
  assert.deepEqual([slot.slot, slot.held, several.slot, several.names], [0, true, null, ['hand, 1', 'händ 2']])
  await Promise.all([slot.release(), several.release()])
  assert.throws(() => slot.handOver(), code('not_held'))
  await assert.rejects(locks.adopt(first), code('lost'))
  await assert.rejects(locks.adopt('nonsense'), RangeError)
})

test('with a prefix, redis-semaphore and this library respect each other', async () => {
  const { RedlockMutex } = await import('redis-semaphore')
  const { Redis } = await import('ioredis')
  const clients = servers.sockets.map((socket) => new Redis(socket))
  const ours = connect(servers.uris, { prefix: 'mutex:' })
  const theirs = new RedlockMutex(clients, 'shared', { acquireAttemptsLimit: 1 })
  try {
    await theirs.acquire()
    assert.equal(await ours.tryAcquire('shared'), null)
    await theirs.release()
    await ours.using('shared', { wait: 20_000 }, async () => assert.equal(await theirs.tryAcquire(), false))
  } finally {
    await ours.close()
    for (const client of clients) client.disconnect()
  }
})

// ---- events, metrics and elections ----

test('a server that may evict locks is printed once by default', async () => {
  const own = await new Servers().start()
  await own.send('CONFIG SET maxmemory-policy allkeys-lru', [0])
  await own.send('CONFIG SET maxmemory 1gb', [0])
  const { stderr } = await run(`const locks = connect('unix://${own.sockets[0]}')
    for (const name of 'abc') await locks.using(name, () => {})`).finally(() => own.stop())
  assert.equal(stderr.match(/LockWarning: .*maxmemory-policy/g).length, 1)
})

test('a dead server and a broken lock are events, and are counted', async () => {
  const own = await new Servers().start()
  const service = connect(own.uris)
  const log = []
  service.on('log', (event) => log.push(event))
  try {
    const lock = await service.acquire('events', { ttl: 2000, wait: 20_000, renew: true })
    await own.signal('SIGKILL', [2])
    const [down] = await Promise.all([once(service, 'serverDown'), eventually(() => log.some(({ name }) => name === own.sockets[2]))])
    assert.equal(down[0].name, own.sockets[2])
    await service.breakLock('events', lock.token, 'the test')
    await eventually(() => log.some(({ kind, name }) => kind === 'lost' && name === 'events'))
    assert(log.some(({ level, message }) => level === 'warning' && /by the test/.test(message)))
    assert.match(service.metrics(), /^quorumlock_holds_total\{outcome="lost"\} 1$/m)
  } finally {
    await service.close().catch(() => {})
    await own.stop()
  }
})

test('one process leads at a time', async () => {
  const first = patient.elect('leader', { ttl: 1000 })
  const [term, signal] = await once(first, 'elected')
  assert(first.leads && first.term === term)
  const lost = once(first, 'lost')
  await servers.send('DEL leader')
  await lost
  assert(signal.aborted)
  await eventually(() => first.term > term)
  const [second, third] = [patient.elect('leader'), patient.elect('leader')]
  await third.resign()
  assert.equal(second.leads, false)
  first.on('lost', assert.fail)
  await Promise.all([once(second, 'elected'), first.resign()])
  assert(second.leads && !first.leads)
  await second.resign()
  await gone('leader')
  const [error] = await once(patient.elect('leader', { ttl: 90_000_000 }), 'error')
  assert.match(error.message, /ttl/)
})

test('the end of a term aborts an async listener, which is no failure', async () => {
  const election = patient.elect('aborted', { ttl: 2000 })
  let terms = 0
  election.on('elected', (term, signal) => sleep(60_000, terms++, { signal }))
  await eventually(() => terms > 0)
  await servers.send('DEL aborted')
  await eventually(() => terms > 1)
  await election.resign()
})

test('a label that would not come back as it was given is refused', async () => {
  for (const label of ['\ud83d', 'a\0b', 7, null]) await assert.rejects(locks.acquire('labelled', { label }), /label must/)
})

test('a leader whose listener fails resigns, also if the listener comes late', async () => {
  const mine = new Error('mine')
  for (const listener of [async () => { throw mine }, () => { throw mine }]) {
    const election = locks.elect('fails')
    await eventually(async () => (await locks.inspect('fails')).holder)
    assert.deepEqual(await once(election.on('elected', listener), 'error'), [mine])
    assert.equal(election.leads, false)
    await gone('fails')
  }
})

test('a process that survives the failure of its leader stands again', async () => {
  const { stdout } = await run(`
    process.on('uncaughtException', (error) => console.log(error.message))
    let terms = 0
    const server = setInterval(() => terms === 3 && clearInterval(server), 50)
    const election = connect().elect('again').on('elected', () => {
      if (++terms === 1) throw new Error('at once')
      return terms === 2 ? Promise.reject(new Error('later')) : election.resign()
    })`)
  assert.equal(stdout, 'at once\nlater\n')
})

test('with `rejoin`, an election that has an error listener goes on, and keeps the process alive', async () => {
  const { stdout } = await run(`
    let terms = 0
    const election = connect().elect('rejoin', { rejoin: true }).on('error', (error) => console.log(error.message))
    election.on('elected', async () => {
      if (++terms === 1) throw new Error('mine')
      await election.resign()
      console.log('resigned')
    })`)
  assert.equal(stdout, 'mine\nresigned\n')
})

for (const end of ['resign', 'failure', 'rejoin', 'shutdown']) {
  test(`a listener keeps the lock of its term until it has finished: ${end}`, async () => {
    const own = connect()
    const election = own.elect('step', { rejoin: end === 'rejoin' }).on('error', () => {})
    let finish, fail
    election.on(end === 'shutdown' ? 'lost' : 'elected', () => new Promise((resolve) => { finish = resolve }))
    election.on('elected', (term, signal) => new Promise((resolve, reject) => { fail = reject; signal.onabort = resolve }))
    const [, signal] = await once(election, 'elected')
    if (end === 'resign') await election.resign()
    else if (end === 'shutdown') own.shutdown()
    else fail(new Error('mine'))
    await eventually(() => signal.aborted)
    assert.equal(election.leads, false)
    await assert.rejects(locks.acquire('step', { wait: 300 }), code('contended'))
    election.removeAllListeners('elected')
    finish()
    await locks.using('step', { wait: 5000 }, () => own.shutdown())
  })
}

test('close() leaves the lock of `await using`, and a shutdown names it at its limit', async () => {
  const own = connect().on('warning', () => {})
  await assert.rejects(own.shutdown({ timeout: -1 }), RangeError)
  const lock = await own.acquire('max_ttl')
  const endBlock = lock[dispose]
  await own.close()
  await assert.rejects(own.shutdown({ timeout: 0 }), { code: 'timed_out', message: /"max_ttl"$/ })
  assert.equal(await locks.tryAcquire('max_ttl'), null)
  await Promise.all([own.shutdown(), endBlock.call(lock)])
  await own.shutdown()
  await gone('max_ttl')
})

test('a resigned leader that SIGTERM kills releases its term, and no other lock', { skip: process.platform === 'win32' }, async () => {
  const ended = await run(`
    const locks = connect()
    globalThis.lease = await locks.acquire('lease-of-killed', { ttl: 60_000 })
    const elections = ['killed-1', 'killed-2'].map((name) => locks.elect(name, { ttl: 60_000 }))
    await Promise.all(elections.map((election) => new Promise((leads) => election.on('elected', () => {
      leads()
      return new Promise((resolve) => globalThis.setTimeout(resolve, 60_000))
    }))))
    for (const election of elections) await election.resign()
    process.kill(process.pid, 'SIGTERM')`).catch((error) => error)
  assert.equal(ended.signal, 'SIGTERM', ended.stderr)
  for (const name of ['killed-1', 'killed-2']) await gone(name)
  assert.equal(await locks.tryAcquire('lease-of-killed'), null)
})

test('a release by token ends the wait of a shutdown', async () => {
  const own = connect().on('lost', () => {})
  const lock = await own.acquire('by-token', { ttl: 60_000 })
  await Promise.all([own.shutdown({ timeout: 10_000 }), sleep(100).then(() => own.release(lock.name, lock.token))])
  await gone(lock.name)
})

test('a Redis client instead of a URI gets an error that shows the form, but not its password', () => {
  class Redis { options = { password: 'hunter2' } }
  for (const client of [new Redis(), [new Redis()], { host: 'a.invalid', password: 'hunter2' }]) {
    assert.throws(() => connect(client), { name: 'TypeError', message: /^(?!.*hunter2).*connect\('redis:\/\// })
  }
})

test('a follower sees who leads', async () => {
  const other = connect(servers.uris, { label: 'web-1' })
  const controller = new AbortController()
  const leaders = locks.observeLeader('observed', { signal: controller.signal })
  assert.equal((await leaders.next()).value.holder, null)
  other.elect('observed').on('elected', () => {})
  assert.match((await leaders.next()).value.heldBy, /web-1/)
  await other.close()
  assert.equal((await leaders.next()).value.holder, null)
  setImmediate(() => controller.abort())
  await assert.rejects(leaders.next(), { name: 'AbortError' })
})

// ---- the end of a process, of a worker, and of a lock that nobody needs ----

for (const end of ['', 'process.exit()', 'setImmediate(() => { throw 1 })']) {
  test(`a process ends while it holds a lock, and releases it: ${end || 'nothing to do'}`, async () => {
    const { stdout } = await run(`
      const lock = await connect().acquire('end', { renew: true })
      console.log(lock.held, lock.signal.aborted)
      ${end}`).catch((error) => error)
    assert.equal(stdout, 'true false\n')
    assert.equal(await keysOf('end'), ':0,:0,:0')
  })
}

test('a process does not end while it waits for a lock', async () => {
  await takenByAnother('stay', 1000)
  const { stdout } = await run(`
    await connect().acquire('stay', { wait: 20_000 })
    console.log('acquired')`)
  assert.equal(stdout, 'acquired\n')
})

test('locks are renewed while the event loop is blocked in the middle of a call', async () => {
  const lock = await locks.acquire('blocked', { ttl: 1500, renew: true })
  await sleep(20)
  const next = locks.using('sent', () => 'done')
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2000)
  assert(lock.held)
  assert.equal(await next, 'done')
  await lock.release()
})

test('an error in a tick after a call stays an uncaught one, and the context is kept', async () => {
  const { stdout } = await run(`
    const locks = connect(), context = new (require('node:async_hooks').AsyncLocalStorage)()
    let errors = 0, kept = 0
    process.on('uncaughtException', () => errors++)
    for (let i = 0; i < 50; i++) {
      await context.run(i, () => locks.using('tick', { wait: 5000 }, () => {
        kept += context.getStore() === i
        process.nextTick(() => { throw new Error('of the program') })
      }))
    }
    console.log(errors, kept)`)
  assert.equal(stdout, '50 50\n')
})

test('workers release their locks when they end', async () => {
  const { stdout } = await run(`
    const { Worker } = require('node:worker_threads')
    const work = (end) => new Worker(\`
      const { connect } = require('quorumlock')
      const { parentPort, threadId } = require('node:worker_threads')
      const locks = connect()
      locks.acquire('worker' + threadId, { renew: true }).then((lock) => {
        lock.signal
        locks.acquire('worker' + threadId, { wait: 60_000 }).catch(() => {})
        parentPort.postMessage(lock.held)
        \${end}
      })\`, { eval: true })
    const workers = ['', '', 'process.exit()', 'throw 1'].map(work)
    for (const worker of workers) worker.on('error', () => {})
    await Promise.all(workers.map(async (worker) => {
      const ended = new Promise((resolve) => worker.on('exit', resolve))
      await new Promise((resolve) => worker.on('message', resolve))
      if (workers.indexOf(worker) < 2) worker.terminate()
      await ended
    }))
    const locks = connect()
    for (const i of [1, 2, 3, 4]) console.log((await locks.inspect('worker' + i)).holder)`)
  assert.equal(stdout, 'null\n'.repeat(4))
})

test('the library stays loaded when the last worker that used it ends, because its threads may still run', async () => {
  const { stdout } = await promisify(execFile)(process.execPath, ['-e', `
    const { Worker } = require('node:worker_threads')
    const { readFileSync } = require('node:fs')
    new Worker("require('quorumlock')", { eval: true }).on('exit', () =>
      console.log(readFileSync('/proc/self/maps', 'utf8').includes('libquorumlock')))`])
  assert.equal(stdout, 'true\n')
})

test('a service needs file descriptors, and says so', async () => {
  const { stdout } = await promisify(execFile)('sh', ['-c', `ulimit -n 200; exec "$0" -e "$1"`, process.execPath, `
    const { connect } = require('quorumlock')
    const { closeSync, openSync } = require('node:fs')
    const files = []
    try { for (;;) files.push(openSync('/dev/null')) } catch {}
    for (const file of files.slice(-8)) closeSync(file)
    try { connect() } catch (error) { console.log(error.message) }`])
  assert.match(stdout, /too many/)
})

// In a process of its own, because each process warns only once.
test('a forgotten lock is neither released nor renewed, and there is a warning', async () => {
  const { stdout } = await run(`
    const { setTimeout: sleep } = require('node:timers/promises')
    const locks = connect(process.env.QUORUMLOCK_NODES)
    let warning
    process.on('warning', (w) => { if (w.code === 'QUORUMLOCK_FORGOTTEN') warning = w })
    const asked = performance.now()
    await locks.acquire('forgotten', { ttl: 2000, wait: 20_000, renew: true }).then(() => {})
    for (; !warning; await sleep(10)) gc()
    await locks.acquire('forgotten', { wait: 20_000 })
    console.log(performance.now() - asked > 1900, warning.message)`, '--expose-gc')
  assert.match(stdout, /^true The lock "forgotten" was neither released/)
})

// ---- the package ----

test('the addon needs nothing from the runtime but Node-API', async () => {
  const { stdout } = await promisify(execFile)('nm', ['--dynamic', '--undefined-only', '--format=just-symbols',
    'node_modules/quorumlock/libquorumlock.node'])
  assert.match(stdout, /^napi_/m)
  // Symbols of the system's libraries have versions.
  assert.deepEqual(stdout.split('\n').filter((name) => !/^(napi_|_ITM_|__|$)|@/.test(name)), [])
})

test('an addon for another processor gets one error that says what to do', async () => {
  cpSync('node_modules/quorumlock', 'foreign', { recursive: true })
  const addon = readFileSync('foreign/libquorumlock.node')
  addon.writeUInt16LE(22, 18) // e_machine: s390
  writeFileSync('foreign/libquorumlock.node', addon)
  assert.throws(() => createRequire(import.meta.url)('./foreign'), /does not load on linux-\w+\. Install the package for/)
})

test('a process that may not load addons is told which flag it needs', async () => {
  const permission = ['--permission', '--allow-fs-read=*']
  for (const flags of [permission, ['--no-addons']]) {
    await assert.rejects(run('', ...flags), ({ stderr }) => /Error: .*--allow-addons.*--no-addons/.test(stderr) && !/Error: .*nstall/.test(stderr))
  }
  const { stdout } = await run("await connect().using('permitted', () => console.log('held'))", ...permission, '--allow-addons')
  assert.equal(stdout, 'held\n')
})

test('more results than fit one delivery all arrive', async () => {
  const inspections = Array.from({ length: 300 }, (_, i) => locks.inspect(`many${i}`))
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200) // They pile up meanwhile.
  assert((await Promise.all(inspections)).every(({ holder }) => holder === null))
})

test('require() and import give the same', () => {
  assert.equal(createRequire(import.meta.url)('quorumlock').connect, connect)
})

test('the types accept an election and the service as an EventEmitter', async () => {
  writeFileSync('emitters.mts', `
    import { on, once } from 'node:events'
    import { connect } from 'quorumlock'
    const locks = connect()
    const election = locks.elect('leader')
    const listener = (term: number) => console.log(term)
    await Promise.all([once(election, 'elected'), once(locks, 'lost'), on(election, 'lost').next()])
    election.addListener('elected', listener).removeListener('elected', listener).removeAllListeners()
    locks.once('lost', ({ name }) => name).prependListener('log', ({ level }) => level).setMaxListeners(20)
    // @ts-expect-error There is no such event.
    election.removeListener('won', listener)`)
  await promisify(execFile)(process.execPath, ['node_modules/typescript/bin/tsc', '--strict', '--noEmit', '--target', 'es2022',
    '--lib', 'es2022', '--types', 'node', '--module', 'node16', 'emitters.mts']).catch((e) => assert.fail(e.stdout))
})

test('the types accept a Temporal.Duration, and undefined under exactOptionalPropertyTypes', async () => {
  writeFileSync('exact.mts', `
    import { connect, type AcquireOptions, type ConnectOptions, type OnceOptions } from 'quorumlock'
    type Unset<Options> = Record<keyof Options, undefined>
    declare const unset: [Unset<ConnectOptions>, Unset<AcquireOptions>, Omit<Unset<OnceOptions>, 'runKey'>]
    const time = Temporal.Duration.from({ seconds: 5 })
    const locks = connect(undefined, unset[0])
    connect('memory:', { maxTtl: time })
    await locks.acquire('a', unset[1])
    await locks.tryAcquire('a', { renew: { every: undefined, maxHold: undefined } })
    const lock = await locks.acquire('a', { ttl: time, wait: time, renew: { every: time, maxHold: time } })
    await Promise.all([lock.extend(time), lock.releaseAfter(time), locks.extend('a', 'token', time), locks.shutdown({ timeout: time })])
    const { result } = await locks.once('a', time, async () => 3, unset[2])
    result satisfies number | undefined
    locks.elect('a', { ttl: undefined, rejoin: undefined })
    locks.elect('a', { ttl: time })
    locks.observeLeader('a', { signal: undefined })
    await Promise.all([locks.inspect('a', { slots: undefined }), locks.shutdown({ timeout: undefined })])
    // @ts-expect-error once() refuses it too.
    await locks.once('a', time, () => {}, { runKey: undefined })
    // @ts-expect-error It is not a duration.
    await lock.extend(Temporal.Now.instant())`)
  await promisify(execFile)(process.execPath, ['node_modules/typescript/bin/tsc', '--strict', '--exactOptionalPropertyTypes', '--noEmit',
    '--target', 'esnext', '--module', 'nodenext', 'exact.mts']).catch((e) => assert.fail(e.stdout))
})

/** Runs an example whose work throws, in a process that survives that. */
async function checkFailingWork(name) {
  const example = readFileSync(`${name}.mjs`, 'utf8')
  const failing = example.replace(/console\.log\(|setTimeout\(/g, 'fail(')
    .replace("'error', console.error", "'error', (error) => election.resign().then(() => { throw error })")
  if (failing === example) return
  writeFileSync('failing.mjs', failing)
  const own = await new Servers().start()
  const { stdout } = await run(`
    process.env.QUORUMLOCK_NODES = '${own.uris}'
    globalThis.fail = () => { throw new Error('mine') }
    const error = await new Promise((resolve) => { process.on('unhandledRejection', resolve); import('./failing.mjs') })
    const { holder } = await connect().inspect(${example.match(/\.(?:using|acquire|once|elect)\(('.*?')/)[1]})
    console.log(error.message, holder)`).finally(() => own.stop())
  assert.equal(stdout, 'mine null\n', example)
}

test('the examples in README.md fit the types and run, also with work that throws', async () => {
  const examples = [...readFileSync('README.md', 'utf8').matchAll(/```js\n(.*?)```/gs)]
  assert(examples.length >= 4)
  const names = examples.map(([, text], i) => {
    writeFileSync(`example${i}.mts`, text.replace("'redis://localhost'", ''))
    return `example${i}`
  })
  const execute = promisify(execFile)
  await execute(process.execPath, ['node_modules/typescript/bin/tsc', '--strict', '--target', 'es2022',
    '--lib', 'es2022', '--types', 'node',
    '--module', 'node16', ...names.map((name) => `${name}.mts`)]).catch((e) => assert.fail(e.stdout))
  const outputs = []
  for (const name of names) {
    const { stdout, stderr } = await execute(process.execPath, [`${name}.mjs`])
    assert.doesNotMatch(stderr, /QUORUMLOCK_/, name)
    outputs.push(stdout)
    await checkFailingWork(name)
  }
  assert.match(outputs[0], /fencing token \d+\n99\n/)
  assert.match(outputs[2], /^true \d+/)
  assert.match(outputs[3], /^true \d+/)
  assert.equal(outputs[4], 'writing the report\ndone\n')
  assert.match(outputs[5], /^leading in term \d+ false\n$/)
})

test('a signal ends the wait of a block for stalled servers, and the block keeps its result', async () => {
  const own = await new Servers().start()
  const service = connect(own.uris, { nodeTimeout: 60_000 })
  try {
    for (const delay of [undefined, 300]) {
      const controller = new AbortController()
      const began = Date.now()
      const result = await service.using('stalled', { signal: controller.signal, wait: 30_000 }, async () => {
        await own.signal('SIGSTOP')
        if (delay) setTimeout(() => controller.abort(), delay)
        else controller.abort()
        return 'committed'
      })
      assert.equal(result, 'committed')
      assert(Date.now() - began < 20_000)
      await own.signal('SIGCONT')
    }
  } finally {
    await service.close()
    await own.stop()
  }
})
