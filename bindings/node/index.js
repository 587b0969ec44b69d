'use strict'
const { EventEmitter, setMaxListeners } = require('node:events')
const { inspect, types } = require('node:util')

function loadAddon() {
  try {
    return require('./libquorumlock.node') // A literal path, so that bundlers find the file.
  } catch (cause) {
    const problem = cause.code === 'MODULE_NOT_FOUND'
      ? 'libquorumlock.node is missing. Install with scripts enabled, and keep the file beside a bundle'
      : `the addon does not load on ${process.platform}-${process.arch}. Install the package for this processor and ` +
        'C library (glibc or musl), or install from source'
    throw Object.assign(new Error(`quorumlock: ${problem} (${cause.message.split('\n')[0]})`), { code: cause.code })
  }
}
const native = loadAddon()
// Bun replaces the functions of a shared libuv with ones that abort.
if (process.versions.bun && !native.containsLibuv) {
  throw new Error('quorumlock: this build uses a shared libuv, which Bun cannot run. Install a built package')
}

const hasLibuv = process.versions.bun || process.versions.deno ? 0 : 1

/** Why a call failed: see `code`. `nodes` says what each server replied. */
class LockError extends Error {
  constructor({ error, message, nodes = [], holderRemaining = null }) {
    super(message)
    this.code = error
    // Not enumerable, because the message has it all, and Node.js prints both.
    Object.defineProperties(this, { nodes: { value: nodes }, holderRemaining: { value: holderRemaining } })
  }
}
LockError.prototype.name = 'LockError'

// ---- arguments ----

const refuse = (message, Kind = TypeError) => {
  throw Object.assign(new Kind(message), { code: 'invalid_argument' })
}
const year = 365 * 24 * 3600_000

/** A wrong value in a message. Objects and URIs may contain a password. */
function shown(value) {
  if (typeof value === 'string') return /^[\w .-]{0,16}$/.test(value) ? inspect(value) : 'a string'
  if (typeof value === 'function') return 'a function'
  if (value === null || typeof value !== 'object') return inspect(value)
  return `an instance of ${value.constructor?.name ?? 'Object'}`
}

function flag(value, what) {
  if (value !== null && typeof value !== 'boolean' && typeof value !== 'number') {
    refuse(`${what} must be true or false, not ${shown(value)}`)
  }
  return value ? 1 : 0
}

function checkRunsWhenCalled(work, what) {
  if (typeof work !== 'function') refuse(`${what} needs a function, not ${shown(work)}`)
  if (types.isGeneratorFunction(work)) refuse(`${what} cannot take a generator: it would run after the release`)
}

function checkNoFunction(work, what, advice) {
  if (typeof work === 'function') refuse(`${what} does not call a function: ${advice}`)
}

function text(value, what) {
  if (typeof value !== 'string') refuse(`${what} must be a string, not ${shown(value)}`)
  if (value.includes('\0')) refuse(`${what} must not contain a null character`)
  return value
}

/** A time in milliseconds. The addon takes whole numbers, and undefined for the default. */
function time(value, what, least = 1) {
  if (value === undefined) return undefined
  if (typeof value !== 'number' || Number.isNaN(value)) {
    refuse(`${what} must be a number of milliseconds, not ${shown(value)}`)
  }
  if (value < least) refuse(`${what} must be at least ${least} ms, not ${value}`, RangeError)
  return value === Infinity ? year : Math.min(Math.ceil(value), Number.MAX_SAFE_INTEGER)
}

function slotCount(value, what) {
  if (value !== undefined && !(Number.isInteger(value) && value >= 1 && value <= 1000)) {
    refuse(`${what} must be a whole number within 1 .. 1000, not ${shown(value)}`, RangeError)
  }
  return value
}

function check(options, known, what = 'the options must be') {
  if (options === null || typeof options !== 'object') {
    refuse(`${what} an object such as { ${known[0]}: ${known[0] === 'slots' ? 5 : '30_000'} }, not ${shown(options)}`)
  }
  for (const name in options) {
    if (!known.includes(name)) refuse(`there is no option "${name}"; there are ${known.join(', ')}`)
  }
  return options
}

const forAll = ['ttl', 'wait', 'renew', 'fence', 'signal']
const forAcquire = [...forAll, 'slots', 'permits', 'shared']
const forOnce = [...forAll, 'runKey', 'again', 'parallel', 'passLock']
const forRenew = ['every', 'maxHold']
const forConnect = ['maxTtl', 'nodeTimeout', 'connectTimeout', 'minValidity', 'drainTimeout',
  'fenceRetention', 'restartGuard', 'label', 'driftFactor', 'retryDelay', 'retryDelayMax', 'maxBacklog',
  'clientName', 'prefix', 'debug']
const restartGuards = ['automatic', 'strict', 'off']

/** Throws if the signal is aborted. */
function checkSignal(signal) {
  if (signal != null && typeof signal.addEventListener !== 'function') {
    refuse(`signal must be an AbortSignal, not ${shown(signal)}`)
  }
  if (signal?.aborted) throw signal.reason
}

/** The options of an acquire, as the addon reads them. */
function acquireOptions({ ttl, wait, renew, fence = true, signal, slots, permits, shared = false, runKey, again = false,
  parallel = false }, renewsByDefault = undefined) {
  checkSignal(signal)
  const plain = renew === undefined || typeof renew === 'boolean'
  const { every, maxHold } = plain ? {} : check(renew, forRenew, 'renew must be a boolean or')
  return {
    ttl: time(ttl, 'ttl', 10),
    wait: time(wait, 'wait', 0),
    renew: plain ? renew ?? renewsByDefault : true,
    every: time(every, 'renew.every'),
    maxHold: time(maxHold, 'renew.maxHold'),
    fence: flag(fence, 'fence'),
    slots: slotCount(slots, 'slots'),
    permits: slotCount(permits, 'permits'),
    shared: flag(shared, 'shared'),
    runKey,
    again: flag(again, 'again'),
    parallel: flag(parallel, 'parallel'),
  }
}

/** The options of connect(), as the addon wants them. */
function serviceOptions(options) {
  const { restartGuard = 'automatic', label = '', clientName = 'quorumlock', driftFactor,
    maxBacklog = 1024, prefix = '', debug = false, ...times } = check(options, forConnect)
  for (const name in times) times[name] = time(times[name], name, 0)
  const guard = restartGuards.indexOf(restartGuard === 'auto' ? 'automatic' : restartGuard)
  if (guard < 0) refuse(`restartGuard must be one of ${restartGuards.join(', ')}`)
  if (driftFactor !== undefined && typeof driftFactor !== 'number') {
    refuse(`driftFactor must be a number, not ${shown(driftFactor)}`)
  }
  if (!Number.isInteger(maxBacklog) || maxBacklog < 1) {
    refuse(`maxBacklog must be a positive whole number, not ${shown(maxBacklog)}`)
  }
  return { ...times, restartGuard: guard, label: text(label, 'label'), clientName: text(clientName, 'clientName'),
    driftFactor, maxBacklog, prefix: text(prefix, 'prefix'), debug: flag(debug, 'debug') }
}

const uriText = (uri, what) => text(uri instanceof URL ? uri.href : uri, what)

// The library's messages name the options as C++ does: max_ttl is maxTtl here.
const optionNames = new Map([...forConnect, ...forRenew].map((name) =>
  [name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`), name]))

/** `own`: the user's names, which stay as they are. */
function withOptionNames(message, own = '') {
  return message.replace(/\b[a-z]+(_[a-z]+)+\b(?!=)/g,
    (word) => (String(own).includes(word) ? word : optionNames.get(word) ?? word))
}

// ---- operations ----

/** The services that are open: { handle, pending: what to call with the result of each slot }. */
const services = new Set()
// Not every way to end a process runs the addon's own clean-up.
process.on('exit', () => services.forEach(({ handle }) => native.end(handle)))

/** Waits for the operation in this slot. */
function done(service, slot, signal) {
  if (slot === undefined) {
    return Promise.reject(new LockError({ error: 'closed', message: 'the service is closed' }))
  }
  return new Promise((resolve, reject) => {
    service.pending[slot] = resolve
    if (signal == null) return
    const cancel = () => {
      native.cancel(service.handle, slot)
      service.pending[slot] = undefined
      reject(signal.reason)
    }
    try {
      setMaxListeners(0, signal) // One signal may cancel many operations.
    } catch {} // It is not Node's own, and has no such limit.
    signal.addEventListener('abort', cancel, { once: true })
    service.pending[slot] = (result) => {
      signal.removeEventListener('abort', cancel)
      resolve(result)
    }
  })
}

/** Errors are made here, and not where the results arrive, so that their stacks show the caller. */
function value(result, own) {
  if (result?.error === undefined) return result
  const message = withOptionNames(result.message, own)
  if (result.error === 'invalid_argument') refuse(message, RangeError)
  throw new LockError({ ...result, message })
}

// ---- warnings ----

const warned = new Set()

function warnOnce(code, message, kind = code) {
  if (warned.has(kind)) return
  warned.add(kind)
  process.emitWarning(message, { type: 'LockWarning', code })
}

native.onForgotten((name) => warnOnce('QUORUMLOCK_FORGOTTEN',
  `The lock "${name}" was neither released nor kept in a variable that is still used. It ends ` +
  'with its ttl. Is an "await" missing? Use using() or "await using", or call release().'))

/** `result`: what a function returned while it had the lock `name`. */
function warnIfUnfinished(result, name) {
  if (typeof result !== 'object') return
  const promises = Array.isArray(result) && types.isPromise(result[0])
  if (!promises && !types.isGeneratorObject(result)) return
  warnOnce('QUORUMLOCK_UNFINISHED', `The lock "${name}" is released before your work has finished: ` +
    (promises ? 'the function returned an array of promises. Use Promise.all().' : 'the function returned a generator.'))
}

/** A listener for a misspelt event would never be called. */
function warnOfOtherEvents(emitter, known) {
  emitter.on('newListener', (event) => {
    if (typeof event !== 'string' || [...known, 'error', 'newListener', 'removeListener'].includes(event)) return
    warnOnce('QUORUMLOCK_IGNORED', `There is no event "${event}"; there are ${known.join(', ')}.`, `event ${event}`)
  })
}

// A promise is always true, so `if (locks.tryAcquire(name))` enters without the lock. Both `await`
// and then() read `constructor`, which shows that somebody wants the result.
const use = Symbol('use')
const watchedPromise = Object.create(Promise.prototype, {
  constructor: { get() { unused.delete(this[use]); return Promise } },
})
/** The acquires whose promises nobody has used: { name, old }. */
const unused = new Set()
let unusedTimer

function checkUnused(ending) {
  unusedTimer = undefined
  for (const acquire of unused) {
    if (ending !== undefined || acquire.old) {
      unused.clear()
      const message = `Nobody awaits the acquire of "${acquire.name}", so your code may run without the lock. ` +
        'Is an "await" missing?'
      return warnOnce('QUORUMLOCK_FORGOTTEN', message, 'unused')
    }
    acquire.old = true
  }
  if (unused.size > 0) unusedTimer = setTimeout(checkUnused, 1000).unref()
}
process.on('beforeExit', checkUnused)

function watched(promise, name) {
  if (warned.has('unused')) return promise
  unused.add(promise[use] = { name, old: false })
  unusedTimer ??= setTimeout(checkUnused, 1000).unref()
  return Object.setPrototypeOf(promise, watchedPromise)
}

// ---- locks ----

// Node.js 18.0 doesn't have it.
const asyncDispose = Symbol.asyncDispose ?? Symbol.for('Symbol.asyncDispose')

function namesOf(handle) {
  const names = []
  for (let name; (name = native.resource(handle, names.length)) !== undefined;) names.push(name)
  return names
}

class Lock {
  #service
  #handle
  #released = false
  #loss

  constructor(service, handle, names) {
    this.#service = service
    this.#handle = handle
    this.names = names
    this.name = names.length === 1 ? names[0] : names.join(', ')
  }

  get held() { return native.held(this.#handle) }
  get remaining() { return native.remaining(this.#handle) }
  get fence() { return native.fence(this.#handle) }
  get fences() { return this.names.map((_, i) => native.fence(this.#handle, i)) }
  get token() { return native.token(this.#handle) }
  get tokens() { return this.names.map((_, i) => native.token(this.#handle, i)) }
  get votes() { return native.votes(this.#handle) }
  get slots() { return this.slot === null ? [] : this.names.map((_, i) => native.slot(this.#handle, i)) }
  get slot() {
    const slot = native.slot(this.#handle)
    return slot < 0 ? null : slot
  }

  get signal() {
    if (this.#loss === undefined) {
      this.#loss = new AbortController()
      this.#watch()
    }
    return this.#loss.signal
  }

  /** The function of redlock's using() gets a signal where ours gets the lock. */
  get aborted() { return !this.held }

  /** While this waits, the lock is not garbage. */
  async #watch() {
    try {
      value(await done(this.#service, native.lost(this.#service.handle, this.#handle)))
    } catch {
      this.#loss.abort(this.#lost())
    }
  }

  /** `release`: the error of the release, which has the replies of the servers. */
  #lost(release) {
    const [, ...replies] = release?.message.split('\n') ?? []
    const message = [`the lock "${this.name}" was lost: another client may hold it now`, ...replies].join('\n')
    return new LockError({ error: 'lost', message, nodes: release?.nodes })
  }

  async extend(ttl) {
    if (ttl === undefined) refuse('extend() needs a ttl')
    value(await done(this.#service, native.extend(this.#service.handle, this.#handle, time(ttl, 'ttl', 10))), this.name)
  }

  async downgrade() {
    value(await done(this.#service, native.downgrade(this.#service.handle, this.#handle)), this.name)
  }

  async release() {
    this.#released = true
    value(await done(this.#service, native.release(this.#service.handle, this.#handle)), this.name)
  }

  handOver() {
    const handover = native.handOver(this.#handle)
    this.#checkDetached()
    if (handover === undefined) {
      throw new LockError({ error: 'not_held', message: `${this.name}: the lock is not held, so it cannot be handed over` })
    }
    this.#released = true
    return handover
  }

  detach() {
    native.detach(this.#handle)
    this.#checkDetached()
    this.#released = true
  }

  #checkDetached() {
    if (!this.held) return
    refuse(`${this.name}: restartGuard "strict" cannot guard a detached lock that has more than maxTtl left; ` +
      'use a shorter ttl', RangeError)
  }

  /** Releases the lock unless you did. Throws `lost` if it was lost before. */
  async [asyncDispose]() {
    if (this.#released) return
    const held = this.held
    try {
      await this.release()
    } catch (error) {
      if (!held && error.code === 'closed') throw error
      // If the servers don't reply, the lock ends with its ttl.
      if (!held || error.code === 'not_held') throw this.#lost(error)
    }
    if (!held) throw this.#lost()
  }
}

// ---- leader election ----

/** What work throws when its signal is aborted. Some libraries have an error of their own for that. */
const isAbort = (error, signal) =>
  signal.aborted && (error?.cause === signal.reason || /Abort|Cancel/.test(error?.name))

class Election extends EventEmitter {
  #lock = null
  #resigned = new AbortController()
  #term
  #released
  #ended
  #asked = false
  #announce = null // Set while no listener knows of the current term.

  constructor(service, name, ttl) {
    super({ captureRejections: true })
    this.name = name
    warnOfOtherEvents(this, ['elected', 'lost'])
    this.on('newListener', (event) => {
      if (event !== 'elected') return
      this.#asked = true
      process.nextTick(() => {
        try {
          this.#announce?.()
        } catch (error) {
          this.#fail(error)
        }
      })
    })
    const keepAlive = setInterval(() => {}, 3600_000)
    this.#ended = this.#takePart(service, ttl).catch((error) => {
      if (this.#resigned.signal.aborted || error?.code === 'closed') return
      process.nextTick(() => this.emit('error', error))
    }).finally(() => {
      clearInterval(keepAlive)
      if (this.#asked || this.listenerCount('error') > 0) return
      warnOnce('QUORUMLOCK_ELECTION', `Nothing has checked whether this process leads "${name}". ` +
        'Listen for the event "elected", or ask `leads`.')
    })
  }

  get leads() {
    this.#asked = true
    this.#announce = null // The caller knows of this term now.
    return this.#lock?.held ?? false
  }

  /** `await` reads this. It does not wait until the process leads, although it looks so. */
  get then() {
    setImmediate(() => {
      if (this.#asked || this.#resigned.signal.aborted) return
      warnOnce('QUORUMLOCK_ELECTION', `"await" does not wait until this process leads "${this.name}". ` +
        'Listen for the event "elected", or ask `leads`.')
    })
    return undefined
  }

  get term() { return this.leads ? this.#lock.fence : 0 }

  /** An async listener has failed. Only those of `elected` have a signal. */
  [EventEmitter.captureRejectionSymbol](error, event, term, signal) {
    if (event === 'error') return void Promise.reject(error)
    if (signal !== undefined && isAbort(error, signal)) return
    if (!signal?.aborted || this.#resigned.signal.aborted) return void this.#fail(error)
    process.emitWarning(`The leader of "${this.name}" failed after it had lost term ${term}: ${error?.message}`,
      { type: 'LockWarning', code: 'QUORUMLOCK_ELECTION' })
  }

  /** Without a listener for `error`, the rejection stays unhandled. */
  async #fail(error) {
    await this.resign()
    this.emit('error', error)
  }

  async #takePart(service, ttl) {
    const { signal } = this.#resigned
    while (!signal.aborted) {
      const result = await done(service, native.campaign(service.handle, this.name, ttl), signal)
      if (result.error === 'expired') continue // The term ended while the event loop was busy.
      const handle = value(result, this.name)
      const lock = this.#lock = new Lock(service, handle, [this.name])
      const lost = done(service, native.lost(service.handle, handle)).catch(() => {})
      const term = this.#term = new AbortController()
      try {
        if (!signal.aborted) {
          this.#announce = () => {
            if (!lock.held || term.signal.aborted || this.listenerCount('elected') === 0) return
            this.#announce = null
            this.emit('elected', lock.fence, term.signal)
          }
          this.#announce()
          await lost
        }
      } finally {
        this.#lock = this.#announce = null
        term.abort()
        this.#released ??= lock.release().catch(() => {})
      }
      if (!signal.aborted) this.emit('lost')
      await this.#released
      this.#released = undefined
    }
  }

  async resign() {
    this.#resigned.abort()
    this.#term?.abort()
    this.#released ??= this.#lock?.release().catch(() => {})
    await this.#ended
  }

  async [asyncDispose]() {
    await this.resign()
  }
}

// ---- the service ----

const eventKinds = ['warning', 'lost', 'serverDown', 'serverUp', 'log']
const levels = ['debug', 'info', 'warning', 'error']

class Locks extends EventEmitter {
  #service

  constructor(uris = process.env.QUORUMLOCK_NODES ?? '', options = {}) {
    super()
    warnOfOtherEvents(this, eventKinds)
    // This would mean QUORUMLOCK_NODES.
    if (Array.isArray(uris) && uris.length === 1 && uris[0] === '') refuse('the only URI in the list is empty')
    if (Array.isArray(uris)) uris = uris.map((uri) => uriText(uri, 'a URI')).join()
    const pending = []
    const deliver = (...results) => {
      for (let i = 0; i < results.length; i += 2) {
        if (results[i] < 0) {
          for (const event of results[i + 1]) process.nextTick(() => this.#report(event))
          continue
        }
        const resolve = pending[results[i]]
        pending[results[i]] = undefined
        resolve(results[i + 1])
      }
    }
    uris = uriText(uris, 'the list of URIs')
    const handle = value(native.open(uris, serviceOptions(options), deliver, hasLibuv), uris)
    this.#service = { handle, pending, jobs: new Set() }
    services.add(this.#service)
  }

  #report({ kind, level, name, message }) {
    const event = { kind: eventKinds[kind], level: levels[level], name, message }
    if (event.kind === 'warning') event.message = withOptionNames(message)
    const logged = this.emit('log', event)
    if (event.kind === 'log' || this.emit(event.kind, event) || logged) return
    if (event.kind === 'warning') warnOnce('QUORUMLOCK_WARNING', event.message, event.message)
    if (event.kind === 'lost') warnOnce('QUORUMLOCK_LOST', event.message)
  }

  acquire(name, options = {}, work = undefined) {
    checkNoFunction(work, 'acquire()', 'use using()')
    return watched(this.#acquire(name, options), name)
  }

  async #acquire(name, options, renewsByDefault = undefined) {
    const service = this.#service
    const { slots, signal } = check(options, forAcquire)
    if (!Array.isArray(name)) {
      const slot = native.acquire(service.handle, text(name, 'the name'), acquireOptions(options, renewsByDefault))
      const handle = value(await done(service, slot, signal), name)
      return new Lock(service, handle, slots ? namesOf(handle) : [name])
    }
    if (slots) refuse('slots is for a single name, not for several')
    if (name.length > 100) refuse(`there are ${name.length} names; 1 .. 100 are possible`, RangeError)
    const names = Array.from(name, (each) => text(each, 'a name'))
    const slot = native.acquireAll(service.handle, names.map((each) => `${each}\0`).join(''), acquireOptions(options, renewsByDefault))
    return new Lock(service, value(await done(service, slot, signal), names), names)
  }

  adopt(handover, options = {}, work = undefined) {
    checkNoFunction(work, 'adopt()', 'it returns the lock')
    return watched(this.#adopt(handover, options), 'a lock that was handed over')
  }

  async #adopt(handover, options) {
    const service = this.#service
    check(options, ['ttl', 'renew'])
    if (types.isUint8Array(handover)) handover = new TextDecoder().decode(handover)
    const slot = native.adopt(service.handle, text(handover, 'the handover'), acquireOptions(options))
    const handle = value(await done(service, slot), handover)
    return new Lock(service, handle, namesOf(handle))
  }

  tryAcquire(name, options = {}, work = undefined) {
    checkNoFunction(work, 'tryAcquire()', 'use using()')
    return watched(this.#tryAcquire(name, options), name)
  }

  async #tryAcquire(name, options) {
    if (check(options, forAcquire).wait > 0) {
      warnOnce('QUORUMLOCK_IGNORED', 'tryAcquire() never waits. To wait, pass `wait` to acquire().')
    }
    try {
      return await this.#acquire(name, { ...options, wait: 0 })
    } catch (error) {
      if (error?.code === 'contended') return null
      throw error
    }
  }

  async using(name, options, work) {
    if (typeof options === 'function') [options, work] = [work ?? {}, options]
    checkRunsWhenCalled(work, 'using()')
    const lock = await this.#acquire(name, options, true)
    let result
    try {
      result = await work(lock)
    } catch (error) {
      await lock.release().catch(() => {})
      throw error
    }
    warnIfUnfinished(result, lock.name)
    await lock[asyncDispose]()
    return result
  }

  once(name, period, job, options = {}) {
    const isListener = job === undefined && typeof period === 'function' && [...eventKinds, 'error'].includes(name)
    return isListener ? super.once(name, period) : this.#once(name, period, job, options)
  }

  async #once(name, period, job, options) {
    checkRunsWhenCalled(job, 'once(name, period, job)')
    const { wait = 24 * 3600_000, renew, signal, passLock } = check(options, forOnce)
    const passes = flag(passLock ?? job.length > 0, 'passLock')
    // `runKey: process.env.UNSET` must not mean "no key".
    if ('runKey' in options && text(options.runKey, 'runKey') === '') refuse('runKey is empty')
    if (renew === false) warnOnce('QUORUMLOCK_IGNORED', 'once() always renews its lock, despite `renew: false`.', 'renew')
    const service = this.#service
    const slot = native.once(service.handle, text(name, 'the name'), acquireOptions({ ...options, wait, renew: renew || true }),
      time(period, 'the period'))
    const turn = value(await done(service, slot, signal), name)
    if (!types.isExternal(turn)) return { ran: false, ...turn }
    // A wrapper with `...args` needs the lock, and `report(day = today)` must not get it. Both have the length 0.
    if (!passes && passLock === undefined) {
      warnOnce('QUORUMLOCK_JOB_LOCK', `The job "${name}" runs under its lock, but does not get it as an argument, because ` +
        'it declares no parameter. Declare one, or set `passLock` to true or false.')
    }
    // The service keeps the lock, which must not become garbage while the job runs.
    const lock = new Lock(service, turn, [name])
    service.jobs.add(lock)
    try {
      try {
        warnIfUnfinished(await (passes ? job(lock) : job()), name)
      } catch (error) {
        await done(service, native.endJob(service.handle, slot, 0)).catch(() => {})
        throw error
      }
      return { ran: true, ...value(await done(service, native.endJob(service.handle, slot, 1)), name) }
    } finally {
      service.jobs.delete(lock)
    }
  }

  async jobHistory(name) {
    const service = this.#service
    return value(await done(service, native.jobHistory(service.handle, text(name, 'the name'))), name)
  }

  elect(name, options = {}, work = undefined) {
    checkNoFunction(work, 'elect()', 'listen for the event "elected"')
    return new Election(this.#service, text(name, 'the name'), time(check(options, ['ttl']).ttl, 'ttl', 10))
  }

  async *observeLeader(name, options = {}) {
    const service = this.#service
    const { signal } = check(options, ['signal'])
    for (let known; ;) {
      checkSignal(signal)
      const slot = native.observeLeader(service.handle, text(name, 'the name'), known)
      const leader = value(await done(service, slot, signal), name)
      known = leader.holder ?? ''
      yield leader
    }
  }

  async inspect(name, options = {}) {
    const slots = slotCount(check(options, ['slots']).slots, 'slots')
    const service = this.#service
    return value(await done(service, native.inspect(service.handle, text(name, 'the name'), slots)), name)
  }

  async nodes() {
    return value(await done(this.#service, native.nodes(this.#service.handle)))
  }

  async extend(name, token, ttl) {
    const service = this.#service
    value(await done(service, native.extendToken(
      service.handle, text(name, 'the name'), text(token, 'the token'), time(ttl, 'ttl', 10))), name)
  }

  async release(name, token) {
    const service = this.#service
    value(await done(service, native.releaseToken(
      service.handle, text(name, 'the name'), text(token, 'the token'))), name)
  }

  async breakLock(name, token, by) {
    const service = this.#service
    value(await done(service, native.breakLock(
      service.handle, text(name, 'the name'), text(token, 'the token'), text(by, 'by'))), name)
  }

  async setPassword(password, node = '') {
    // The usual message would show the value.
    if (typeof password !== 'string') refuse(`the password must be a string, not of type ${typeof password}`)
    const service = this.#service
    value(await done(service, native.setPassword(
      service.handle, text(node, 'the node'), text(password, 'the password'))))
  }

  metrics() {
    return native.metrics(this.#service.handle) ?? ''
  }

  async close() {
    const slot = native.close(this.#service.handle)
    if (slot === undefined) return
    const result = await done(this.#service, slot)
    services.delete(this.#service)
    value(result)
  }

  async [asyncDispose]() {
    await this.close()
  }
}

const connect = (uris, options) => new Locks(uris, options)

module.exports = { connect, LockError }
