/** Every undocumented part of Node that simulations use. Each has a probe, which runs when this file is loaded. */
import dns from 'node:dns'
import http from 'node:http'
import { PassThrough } from 'node:stream'
import { StackError } from '../../stack/base/errors.ts'
import type { Life } from './life.ts'
import { refuseFakeTimers } from './node/fake-timers.ts'
import type { Patches, Untyped } from './patches.ts'

/** Returns the result of `find`. Refuses this Node if that is falsy, or if `find` throws. */
function probe<T>(name: string, find: () => T | false | null | undefined): T {
  let cause: unknown
  try {
    const found = find()
    if (found) return found
  } catch (error) {
    cause = error
  }
  throw new StackError(
    'ERR_NOT_SUPPORTED',
    `putnext/simulate needs ${name}, which Node ${process.version} lacks`,
    {
      hint: 'Use Node 20, 22, 24 or 26.',
      cause,
    },
  )
}

// Timers and clocks

// Fake timers would fail the probes under a misleading name.
refuseFakeTimers()

/** Returns the prototype of a sample, whose constructor must assign each field in a way that a setter can catch. */
function probeFields(name: string, make: () => object, fields: string): object {
  const prototype = probe(`the class ${name}`, () => Object.getPrototypeOf(make()))
  for (const field of fields.split(' '))
    probe(`${name}.${field}`, () => {
      let isAssigned = false
      Object.defineProperty(prototype, field, {
        configurable: true,
        set(value) {
          isAssigned = setOwn(this, field, value)
        },
      })
      make()
      return delete prototype[field] && isAssigned
    })
  return prototype
}

const setOwn = (object: object, key: string, value: unknown): boolean =>
  Reflect.defineProperty(object, key, { value, writable: true, enumerable: true, configurable: true })

const TIMER_FIELDS = '_idleStart _idleTimeout _idlePrev _idleNext _onTimeout _timerArgs _repeat _destroyed'
const timeoutPrototype = probeFields('Timeout', () => setTimeout(() => {}).close(), TIMER_FIELDS)
const immediatePrototype = probeFields('Immediate', () => setImmediate(() => {}), '_onImmediate')

/** Runs a timer in Node's place. */
export interface TimerKeeper {
  arm(ms: number): void
  cancel(): void
}

const KEEPER = Symbol('keeper')

function watchedField(
  onSet: (timer: Untyped, value: unknown) => void,
): PropertyDescriptor & ThisType<Untyped> {
  const slot = Symbol('value')
  return {
    get() {
      return this[slot]
    },
    set(value) {
      this[slot] = value
      onSet(this, value)
    },
  }
}

/** Node assigns `_idleStart` in the constructor, and then each time it arms the timer. */
const KEPT_FIELDS = {
  _idleStart: watchedField(timer => timer[KEEPER].arm(timer._idleTimeout)),
  _destroyed: watchedField((timer, isDestroyed) => isDestroyed && timer[KEEPER].cancel()),
}

/** Offers each new timer to `keep`. Each gets fields of its own, which outlast the patch. */
export function takeTimers(patches: Patches, keep: (timer: NodeJS.Timeout) => TimerKeeper | undefined): void {
  patches.define(timeoutPrototype, '_idleStart', {
    set(value) {
      const keeper = keep(this)
      if (keeper) Object.defineProperties(this, KEPT_FIELDS)[KEEPER] = keeper
      else setOwn(this, '_idleStart', value)
    },
  })
}

export const nodeTimer = {
  call: (timer: Untyped): void => timer._onTimeout?.(...(timer._timerArgs ?? [])),
  unlink(timer: Untyped): void {
    if (timer._idleNext) timer._idleNext._idlePrev = timer._idlePrev
    if (timer._idlePrev) timer._idlePrev._idleNext = timer._idleNext
    timer._idleNext = timer._idlePrev = null
  },
  /** Unlike a cleared timer, one that has fired can be refreshed. `close` skips a timer without a callback. */
  repeatOrEnd(timer: Untyped): void {
    const { _onTimeout, _idleTimeout, _timerArgs } = timer
    if (timer._repeat && _onTimeout) return void timer.refresh()
    timer._onTimeout ??= () => {}
    Object.assign(timer.close(), { _onTimeout, _idleTimeout, _timerArgs })
  },
}

export function takeImmediates(
  patches: Patches,
  wrap: (immediate: object, callback: Untyped) => (...args: unknown[]) => void,
): void {
  patches.define(immediatePrototype, '_onImmediate', {
    set(callback) {
      setOwn(this, '_onImmediate', wrap(this, callback))
    },
  })
}

probe('ServerResponse._storeHeader and _header', () => {
  const response: Untyped = new http.ServerResponse({} as Untyped)
  return response._storeHeader && '_header' in response
})

/** Node caches the real date for the whole process, and a life must not own the timer that clears it. */
export function takeDateHeader(patches: Patches, date: () => string): void {
  patches.swap(http.ServerResponse.prototype, '_storeHeader', function (_, args, original) {
    const { sendDate } = this
    this.sendDate = false
    try {
      original.apply(this, args)
    } finally {
      this.sendDate = sendDate
    }
    if (sendDate && !/\r\ndate:/i.test(this._header))
      this._header = this._header.replace(/\r\n(Connection:|\r\n)/, `\r\nDate: ${date()}$&`)
  })
}

const [RequestParser, ConnectionsList] = probe('HTTPParser and the ConnectionsList of http.Server', () => {
  const server: Untyped = http.createServer()
  server.emit('listening')
  server.emit('connection', new PassThrough())
  const list =
    server[Object.getOwnPropertySymbols(server).find(key => key.description === 'http.server.connections')!]
  const [parser] = list.all()
  server.close().closeAllConnections()
  const isWhole = list.expired && list.active && list.idle && parser.initialize && 'incoming' in parser
  return isWhole && 'kOnMessageBegin' in parser.constructor && [parser.constructor, list.constructor]
})

/** Node compares `headersTimeout` and `requestTimeout` with the real clock in C++, and sorts connections by address. */
export function takeRequestDeadlines(patches: Patches, nowMs: (life: Life) => number): void {
  const requests = new WeakMap<object, { order: number; startMs: number }>()
  let count = 0
  patches.swap(RequestParser.prototype, 'initialize', function (life, args, original) {
    const begin = (): void => void requests.set(this, { order: count++, startMs: nowMs(life) })
    if (args.some(arg => arg instanceof ConnectionsList)) this[RequestParser.kOnMessageBegin] = begin
    begin()
    return original.apply(this, args)
  })
  for (const name of ['all', 'idle', 'active'])
    patches.swap(ConnectionsList.prototype, name, function (_, args, original) {
      const orderOf = (parser: object): number => requests.get(parser)?.order ?? 0
      return original.apply(this, args).sort((a: object, b: object) => orderOf(a) - orderOf(b))
    })
  patches.swap(ConnectionsList.prototype, 'expired', function (life, limits) {
    const [headersMs, requestMs] = limits[1] > 0 ? limits.sort((a, b) => a - b) : limits
    return this.active().filter((parser: Untyped) => {
      const limitMs = parser.incoming?.complete === false ? requestMs : headersMs || requestMs
      const request = requests.get(parser)
      return request && limitMs > 0 && nowMs(life) - request.startMs > limitMs && requests.delete(parser)
    })
  })
}

// Work of other threads

// Modules, the process and fetch

// Sockets

/** The channel of c-ares, through which all forms of `dns.resolve` and `dns.reverse` ask. */
export const dnsChannel = probe('the channel of a dns.Resolver', () => {
  const prototype = Object.getPrototypeOf((new dns.Resolver() as Untyped)._handle)
  const methods = Object.getOwnPropertyNames(prototype).filter(name => name.startsWith('query'))
  const queries = new Map(methods.map(name => [name, name.slice('query'.length).toUpperCase()]))
  queries.set('getHostByAddr', 'reverse')
  const complete = (request: Untyped, answer: unknown[] | string): void => {
    if (typeof answer === 'string') request.oncomplete(answer)
    else request.oncomplete(0, answer, new Array(answer.length).fill(0))
  }
  return prototype.queryA && prototype.getHostByAddr && { prototype, queries, complete }
})
