/** Every undocumented part of Node that simulations use. Each has a probe, which runs when this file is loaded. */
import { createHook } from 'node:async_hooks'
import { ChildProcess } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { channel } from 'node:diagnostics_channel'
import dns from 'node:dns'
import { opendirSync } from 'node:fs'
import http from 'node:http'
import { PerformanceObserver } from 'node:perf_hooks'
import { PassThrough } from 'node:stream'
import { compileFunction } from 'node:vm'
import { deflateSync } from 'node:zlib'
import { StackError } from '../../stack/base/errors.ts'
import { requireNode } from '../../stack/base/other-runtime.ts'
import {
  currentIncarnation,
  outsideIncarnations,
  type ProgramIncarnation,
  reenterIncarnation,
} from './incarnation.ts'
import { refuseFakeTimers } from './node/fake-timers.ts'
import type { Patches, Untyped } from './patches.ts'
import { refuseOtherContexts, testGlobal } from './runner/context.ts'

/** Returns the result of `find`. Refuses this Node if that is falsy, or if `find` throws. */
function probe<T>(name: string, find: () => T | false | null | undefined): T {
  let cause: unknown
  try {
    const found = find()
    if (found) return found
  } catch (error) {
    cause = error
  }
  refuseOtherContexts()
  throw new StackError(
    'ERR_NOT_SUPPORTED',
    `putnext/simulate needs ${name}, which Node ${process.version} lacks. Use Node 26.`,
    { cause },
  )
}

/** Assigns past a setter of the prototype. */
const setOwn = (object: object, key: string, value: unknown): boolean => Reflect.set({}, key, value, object)

// Timers and clocks

// Another runtime or fake timers would fail the probes under a misleading name.
requireNode('putnext/simulate', process.versions)
refuseFakeTimers()

const sampleTimer = setTimeout(() => {}).close()
const timeoutPrototype = Object.getPrototypeOf(sampleTimer)
for (const field of '_idleTimeout _idlePrev _idleNext _onTimeout _timerArgs _repeat _destroyed'.split(' '))
  probe(`Timeout.${field}`, () => field in sampleTimer)
probe('an assignment to Timeout._idleStart', () => {
  let isAssigned = false
  Object.defineProperty(timeoutPrototype, '_idleStart', {
    configurable: true,
    set: () => (isAssigned = true),
  })
  setTimeout(() => {}).close()
  return delete timeoutPrototype._idleStart && isAssigned
})
export const ON_IMMEDIATE = probeMember('an Immediate', '_onImmediate', () => setImmediate(() => {}))

/** Runs a timer in Node's place. */
export interface TimerBackend {
  arm(): void
  cancel(): void
}

const OWNER = Symbol('keeper')
const START = Symbol('start')
const DESTROYED = Symbol('destroyed')

/** Node assigns `_idleStart` in the constructor, and then each time it arms the timer. */
const virtualTimerPrototype: Untyped = {
  __proto__: timeoutPrototype,
  get _idleStart() {
    return this[START]
  },
  set _idleStart(value) {
    this[START] = value
    this[OWNER].arm()
  },
  get _destroyed() {
    return this[DESTROYED]
  },
  set _destroyed(value) {
    this[DESTROYED] = value
    if (value) this[OWNER].cancel()
  },
}

/** Offers each new timer to `adopt`. A kept one gets another prototype, which outlasts the patch. */
export function interceptTimers(
  patches: Patches,
  adopt: (timer: NodeJS.Timeout) => TimerBackend | undefined,
): void {
  patches.define(timeoutPrototype, '_idleStart', {
    set(value) {
      const owner = adopt(this)
      if (owner) Object.setPrototypeOf(this, virtualTimerPrototype)[OWNER] = owner
      else setOwn(this, '_idleStart', value)
    },
  })
}

export const nodeTimer = {
  ms: (timer: Untyped): number => Math.trunc(timer._idleTimeout),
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

probe('ServerResponse._storeHeader and _header', () => {
  const response: Untyped = new http.ServerResponse({} as Untyped)
  return response._storeHeader && '_header' in response
})

const ADDED_HEADERS = ['connection', 'content-length', 'transfer-encoding']

/** @param headers - an object, a list of pairs, or a list in which names and values alternate */
function headerNamesOf(headers: Untyped): unknown[] {
  if (!Array.isArray(headers)) return Object.keys(headers)
  return Array.isArray(headers[0]) ? headers.map(([name]) => name) : headers.filter((_, i) => i % 2 === 0)
}

/** Node caches the real date for the whole process, and an incarnation must not own the timer that clears it. */
export function interceptDateHeader(
  patches: Patches,
  date: (incarnation: ProgramIncarnation) => string,
): void {
  patches.swap(http.ServerResponse.prototype, '_storeHeader', function (incarnation, args, original) {
    const { sendDate } = this
    this.sendDate = false
    try {
      original.apply(this, args)
    } finally {
      this.sendDate = sendDate
    }
    const head: string = this._header
    if (!sendDate || /\r\ndate:/i.test(head)) return
    // Node writes the date after the program's headers, and before those that it adds itself.
    const given = headerNamesOf(args[1] ?? {}).map(name => String(name).toLowerCase())
    const added = ADDED_HEADERS.filter(name => !given.includes(name)).map(name => `${name}:`)
    const at = head.search(new RegExp(`\\r\\n(?:${[...added, '\\r\\n'].join('|')})`, 'i'))
    this._header = `${head.slice(0, at)}\r\nDate: ${date(incarnation)}${head.slice(at)}`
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
export function interceptRequestDeadlines(
  patches: Patches,
  nowMs: (incarnation: ProgramIncarnation) => number,
): void {
  const requests = new WeakMap<object, { order: number; startMs: number }>()
  let count = 0
  patches.swap(RequestParser.prototype, 'initialize', function (incarnation, args, original) {
    const begin = (): void => void requests.set(this, { order: count++, startMs: nowMs(incarnation) })
    if (args.some(arg => arg instanceof ConnectionsList)) this[RequestParser.kOnMessageBegin] = begin
    begin()
    return original.apply(this, args)
  })
  for (const name of ['all', 'idle', 'active'])
    patches.swap(ConnectionsList.prototype, name, function (_, args, original) {
      const orderOf = (parser: object): number => requests.get(parser)?.order ?? 0
      return original.apply(this, args).sort((a: object, b: object) => orderOf(a) - orderOf(b))
    })
  patches.swap(ConnectionsList.prototype, 'expired', function (incarnation, limits) {
    const [headersMs, requestMs] = limits[1] > 0 ? limits.sort((a, b) => a - b) : limits
    return this.active().filter((parser: Untyped) => {
      const limitMs = parser.incoming?.complete === false ? requestMs : headersMs || requestMs
      const request = requests.get(parser)
      return (
        request && limitMs > 0 && nowMs(incarnation) - request.startMs > limitMs && requests.delete(parser)
      )
    })
  })
}

// Work of other threads

/** Returns the first asynchronous resource that `make` creates. */
function captureResource(make: () => void): Untyped {
  const created: object[] = []
  const hook = createHook({ init: (_id, _type, _trigger, resource) => created.push(resource) }).enable()
  try {
    make()
  } finally {
    hook.disable()
  }
  return created[0]
}

/** Returns `key`, which the resource that `make` creates must have. */
function probeMember(owner: string, key: string, make: () => void): string {
  return probe(`${key} of ${owner}`, () => captureResource(make)[key] && key)
}

export const fsBinding = probe("process.binding('fs')", () => {
  const calls = (process as Untyped).binding('fs')
  const { FSReqCallback: Request, kUsePromises: usePromises, FileHandle } = calls
  return Request && usePromises && { calls, Request, usePromises, fileHandle: FileHandle.prototype }
})

/** Indexes in the array that the binding's `stat` fills. A date takes two: seconds and nanoseconds. */
export const STAT = probe('the fields of stat', () => {
  const indexes = { dev: 0, mode: 1, ino: 7, atime: 10, mtime: 12, ctime: 14, birthtime: 16 }
  return fsBinding.calls.kFsStatsFieldsNumber === 18 && indexes
})

/** Objects whose methods start requests for files. */
export const fsOwners: object[] = [
  fsBinding.calls,
  probe('the class DirHandle', () =>
    Object.getPrototypeOf(captureResource(() => opendirSync('.').closeSync())),
  ),
]

export const spawnMethod = probe('ChildProcess.spawn', () => 'spawn' in ChildProcess.prototype && 'spawn')
for (const key of ['init', 'write', 'writeSync']) probeMember('a zlib handle', key, () => deflateSync(''))
// Yarn's Plug'n'Play wraps the functions of fs, so a call would not show Node's request.
const OPENDIR_CALLBACK = 'opendirCallback'
const builtInSource = (name: string): string => (process as Untyped).binding('natives')[name]
probe('the callback of opendir', () =>
  builtInSource('internal/fs/dir').includes(`.oncomplete = ${OPENDIR_CALLBACK}`),
)
const LOADER_THREAD = 'InternalWorker'
probe(LOADER_THREAD, () => builtInSource('internal/worker').includes(LOADER_THREAD))

/** Types of asynchronous resources, and their members. */
export const WORK = {
  /** Resources that never wait for another thread, or that other patches cover. */
  harmless:
    /^(Timeout|HTTP(INCOMINGMESSAGE|CLIENTREQUEST|2.*)|(TCP|TCPSERVER|UDP|WRITE|SHUTDOWN|SIGNAL)WRAP|JSSTREAM|DNSCHANNEL|(FILE|DIR)HANDLE.*|BLOBREADER|ELDHISTOGRAM|CustomGC)$/,
  withImmediates: /^(HTTP2SESSION|TLSWRAP|MESSAGEPORT)$/,
  files: /^FSREQ/,
  fileCalls: /^(FSREQ|FILEHANDLECLOSEREQ)/,
  jobs: /REQUEST$|^FSREQ/,
  run: probeMember('a crypto job', 'run', () => randomBytes(1, () => {})),
  onJobDone: probeMember('a crypto job', 'ondone', () => randomBytes(1, () => {})),
  onFileDone: probe(
    'oncomplete of a request',
    () => builtInSource('fs').includes('.oncomplete =') && 'oncomplete',
  ),
  isLoaderThread: (worker: object): boolean => worker.constructor.name === LOADER_THREAD,
  /** Keeps a refused worker or watcher from starting. */
  disarm(handle: Untyped): void {
    for (const name of ['start', 'startThread']) if (name in handle) handle[name] = () => 0
  },
  /** Calls back at the end of a request of `opendir`, whose binding is out of reach. @returns false for others */
  afterOpendir(request: Untyped, callback: () => void): boolean {
    const { promise, oncomplete } = request
    if (promise) promise.then(callback, callback)
    else if (oncomplete?.name !== OPENDIR_CALLBACK) return false
    request.oncomplete = (...results: unknown[]) => {
      callback()
      oncomplete(...results)
    }
    return true
  },
  /** Passes each write of a new zlib handle to `defer`, in place of the thread pool. */
  deferZlib(handle: Untyped, defer: (write: () => void) => void): void {
    const { init, close } = handle
    let onWritten: () => void
    handle.init = (...args: Untyped[]) => {
      onWritten = args.find(each => typeof each === 'function')
      return init.apply(handle, args)
    }
    handle.close = () => {
      handle.writeSync = () => {}
      close.call(handle)
    }
    handle.write = (...args: unknown[]) =>
      defer(() => {
        handle.writeSync(...args)
        onWritten.call(handle)
      })
  },
}

export const vitestState = (): Untyped => testGlobal().__vitest_worker__

/** Returns true while vitest asks its main process for a module. */
export const isRunnerImporting = (): boolean => vitestState()?.resolvingModules?.size > 0

// Modules, the process and fetch

/** Returns a function that makes a new copy of a library which Node has built in. */
const builtInLibrary = (name: string) =>
  probe(`the source of ${name}`, () => {
    const source = builtInSource(`internal/deps/${name}`)
    const names = ['require', 'module', 'exports', 'globalThis']
    const run = compileFunction(source, names, { filename: `node:${name}` })
    return (global: object = globalThis, module = { exports: {} }): Untyped => {
      run(process.getBuiltinModule, module, module.exports, global)
      return module.exports
    }
  })

export const loadUndici = builtInLibrary('undici/undici')
/** The module from which a request of `node:http` reads the global agent. */
export const agentModule = probe('the module _http_agent', () => {
  const module: Untyped = process.getBuiltinModule('_http_agent')
  return module.globalAgent === http.globalAgent && module
})

export const ADD_REQUEST = probe('Agent.addRequest', () => 'addRequest' in http.globalAgent && 'addRequest')

const freeParser = probe('freeParser', () => (process as Untyped).getBuiltinModule('_http_common').freeParser)

/** A parser in use is never collected, and a dead incarnation's sockets never emit the `close` that frees it. */
export function freeParsersAtEnd(patches: Patches): void {
  const cancels = new WeakMap<object, () => void>()
  patches.swap(RequestParser.prototype, 'initialize', function (incarnation, args, original) {
    const free = (socket: object): void => socket && this.socket === socket && freeParser(this, null, socket)
    // Later, since a program may exit while its parser runs.
    const onEnd = () => outsideIncarnations(() => setImmediate(free, this.socket))
    cancels.set(this, incarnation.onEnd(onEnd))
    return original.apply(this, args)
  })
  // Node calls this whenever it frees a parser.
  patches.swap(RequestParser.prototype, 'remove', function (_, args, original) {
    cancels.get(this)?.()
    return original.apply(this, args)
  })
}

/**
 * Before `upgrade` and `connect` a server frees its parser, within the parser's callback. Under
 * `--no-async-context-frame` that drops the async context, and the listeners would run outside the simulation.
 */
export function keepIncarnationAfterUpgrade(patches: Patches): void {
  patches.swap(RequestParser.prototype, 'free', function (incarnation, args, original) {
    original.apply(this, args)
    if (currentIncarnation() !== incarnation) reenterIncarnation(incarnation)
  })
}

// State of the process

/** A channel of `diagnostics_channel` has another prototype while it has listeners. */
export const activeChannel = probe('the subscribers and stores of a channel', () => {
  const sample: Untyped = channel(Symbol('sample'))
  const listenersOf = (one: Untyped): object[] => [...one._subscribers, ...one._stores.keys()]
  sample.subscribe(listenersOf)
  const found = listenersOf(sample).includes(listenersOf) && {
    prototype: Object.getPrototypeOf(sample),
    listenersOf,
  }
  return sample.unsubscribe(listenersOf) && found
})

/** Methods by which an observer gets an entry, and passes its entries to its callback. */
export const observerKeys = probe('the methods of a PerformanceObserver', () => {
  const symbols = Object.getOwnPropertySymbols(PerformanceObserver.prototype)
  const [offer, dispatch] = ['kMaybeBuffer', 'kDispatch'].map(name =>
    symbols.find(key => key.description === name),
  )
  return offer && dispatch && { offer, dispatch }
})

/**
 * Gives an uncaught error to a domain of `node:domain`. This has no probe, since loading that module changes all emitters.
 * @returns true if the domain caught it
 */
export const passToDomain = (domain: Untyped, error: unknown): boolean =>
  Boolean(domain?._errorHandler(error))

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

const lookups = ['GetAddrInfoReqWrap', 'GetNameInfoReqWrap'].map(name =>
  probe(name, () => (process as Untyped).binding('cares_wrap')[name].prototype),
)

/** Calls back before each query to the system's resolver, also of a function saved before the patches. */
export function beforeRealLookup(patches: Patches, check: () => void): void {
  for (const prototype of lookups)
    patches.define(prototype, 'hostname', {
      set(value) {
        check()
        setOwn(this, 'hostname', value)
      },
    })
}

/** Returns true for a socket or TLS socket of the kernel, except for the standard streams. */
export const isRealSocket = ({ _handle }: Untyped): boolean => (_handle?._parent ?? _handle)?.fd > 2
