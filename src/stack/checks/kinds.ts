/**
 * The kinds of users' code, one row each. The checker of definitions, the runner, the loader, `putnext module` and the
 * manual's table all read these rows.
 */
import type { ErrorCode } from '../base/errors.ts'

/**
 * What a Promise from a hook means. Putnext never waits for one.
 * - `fails`: the result is needed at once, so the code fails. An `async` hook is refused at its definition.
 * - `warns`: the node logs `module.async-hook`, and goes on.
 * - `holds`: correct if the hook has held its packet; otherwise as `warns`.
 */
export type PromiseRule = 'fails' | 'warns' | 'holds'

export interface Hook {
  readonly promise: PromiseRule
  /** Present if the hook is required: how to write it, for the message. */
  readonly required?: string
}

/** Hooks by name. A name with dots is a path, as in `read.put`. */
export type Hooks = Readonly<Record<string, Hook>>

/** What follows when code of a kind throws, or breaks a rule. */
export type FailureRule =
  'follows-on-fault' | 'resets-connection' | 'takes-link-down' | 'drops-packets' | 'falls-back' | 'stops'

export interface Kind {
  /** Its name in messages. */
  readonly noun: string
  /** The code of the error that refuses a definition. */
  readonly code: ErrorCode
  readonly hooks: Hooks
  /** Further hooks of a definition that has `driver: true`. */
  readonly driverHooks?: Hooks
  /** The hooks of the object that one of `hooks` returns. */
  readonly handlers?: Hooks
  /** The handlers of a definition with `sockets`, in place of those. */
  readonly socketHandlers?: Hooks
  /** The members that are no hooks, besides `name`. */
  readonly settings: readonly string[]
  /** True if it may have data that nothing uses, unless that looks like a misspelt setting. */
  readonly isOpen?: true
  /** True if a program can use it without a registry. Only a registry then checks the spelling of its name. */
  readonly runsUnregistered?: true
  /** True if `putnext module new --kind` has a template for it. */
  readonly hasTemplate?: true
  /** True if every `async` hook is refused, whatever its Promise would mean. */
  readonly refusesAsync?: true
  /** What to do in place of waiting. */
  readonly later: string
  readonly failure: FailureRule
}

const fails: Hook = { promise: 'fails' }
const warns: Hook = { promise: 'warns' }
const holds: Hook = { promise: 'holds' }
const required = (hook: Hook, example: string): Hook => ({ ...hook, required: example })

const USE_TIMER = 'its arguments are valid only until it returns; to act later, use a timer'

const ROWS = {
  plain: {
    noun: 'module',
    hasTemplate: true,
    code: 'ERR_BAD_CONFIG',
    hooks: {
      open: required(warns, 'open: () => null'),
      close: required(warns, 'close() {}'),
      'read.put': required(warns, 'read: { put: putnext }'),
      'read.service': warns,
      'write.put': required(warns, 'write: { put: putnext }'),
      'write.service': warns,
      checkDriver: warns,
      handOver: warns,
      configure: warns,
      counters: warns,
      describe: warns,
    },
    driverHooks: {
      checkOptions: warns,
      streamName: warns,
      splitDatagrams: fails,
      'lower.link': required(warns, 'link: () => null'),
      'lower.unlink': required(warns, 'unlink() {}'),
      'lower.changed': warns,
      'lower.key': fails,
      'lower.keyOf': fails,
      'lower.read.put': required(warns, 'read: { put(q, mp) {…} }'),
      'lower.read.service': warns,
      'lower.write.put': warns,
      'lower.write.service': warns,
    },
    settings: ['hiwat', 'lowat', 'packets', 'onFault', 'superDatagrams', 'driver'],
    isOpen: true,
    runsUnregistered: true,
    later: 'to act later, queue the message and use runtime.timer or qenable',
    failure: 'follows-on-fault',
  },
  packet: {
    noun: 'packet module',
    hasTemplate: true,
    code: 'ERR_BAD_CONFIG',
    hooks: { open: warns, up: holds, down: holds, overhead: warns },
    settings: ['packets', 'onFault', 'superDatagrams', 'split', 'holdLimits', 'hiwat', 'lowat'],
    isOpen: true,
    runsUnregistered: true,
    later: 'load data at the top of the file. To decide on a packet later, use packet.hold()',
    failure: 'follows-on-fault',
  },
  connection: {
    noun: 'connection module',
    hasTemplate: true,
    code: 'ERR_BAD_ARGUMENT',
    hooks: {
      open: required(warns, 'open: () => null'),
      greet: warns,
      isReady: fails,
      up: fails,
      down: fails,
      upEnd: warns,
      downEnd: warns,
    },
    settings: [],
    isOpen: true,
    later: 'use synchronous calls, such as gzipSync. To send to the peer later, use connection.reply',
    runsUnregistered: true,
    failure: 'resets-connection',
  },
  driver: {
    noun: 'driver',
    hasTemplate: true,
    code: 'ERR_BAD_CONFIG',
    hooks: {
      settings: warns,
      tunnel: fails,
      open: required(fails, 'open: () => null'),
      send: required(warns, 'send(mp, state, link) {…}'),
      receive: warns,
      key: fails,
      keyOf: fails,
      changed: warns,
      close: warns,
      describe: warns,
    },
    settings: ['mtu', 'overhead'],
    runsUnregistered: true,
    refusesAsync: true,
    later: 'to act later, use link.callback or link.every',
    failure: 'takes-link-down',
  },
  queue: {
    noun: 'queue',
    hasTemplate: true,
    code: 'ERR_BAD_ARGUMENT',
    hooks: {
      init: required(fails, 'init: () => new PacketFifo()'),
      enqueue: required(fails, 'enqueue: ({ state }, packet) => state.push(packet)'),
      dequeue: required(fails, 'dequeue: ({ state }) => state.shift()'),
      shed: fails,
    },
    settings: ['kind', 'options'],
    later: 'load data at the top of the file',
    failure: 'drops-packets',
  },
  congestion: {
    noun: 'congestion control',
    hasTemplate: true,
    code: 'ERR_BAD_ARGUMENT',
    hooks: {
      checkOptions: fails,
      init: fails,
      grow: fails,
      ssthresh: fails,
      ack: fails,
      lost: fails,
      event: fails,
    },
    settings: ['kind', 'options', 'ownsWindow', 'lazy', 'exactEcn', 'needsEcn', 'ect1'],
    later: 'load data at the top of the file',
    failure: 'falls-back',
  },
  protocol: {
    noun: 'protocol',
    hasTemplate: true,
    code: 'ERR_BAD_ARGUMENT',
    hooks: { options: fails, start: required(fails, 'start: port => ({ input(path, data) {…} })') },
    handlers: {
      input: required(warns, 'input(path, data) {…}'),
      pathError: warns,
      linksChanged: warns,
      describe: warns,
      stop: warns,
    },
    socketHandlers: {
      write: required(fails, 'write(header, datagram) {…}'),
      read: required(fails, 'read: (header, datagram) => true'),
      stop: warns,
    },
    settings: ['over', 'sockets'],
    later: USE_TIMER,
    failure: 'stops',
  },
  transport: {
    noun: 'transport',
    hasTemplate: true,
    code: 'ERR_BAD_ARGUMENT',
    hooks: {
      options: fails,
      opens: required(fails, 'opens: header => header.getUint8(4) === OPEN'),
      optionBytes: fails,
      refuse: required(fails, 'refuse: () => false'),
      connection: required(fails, 'connection: connection => ({ input, ready, probe, reset })'),
    },
    handlers: {
      input: required(warns, 'input(header, data) {…}'),
      ready: required(warns, 'ready() {…}'),
      probe: required(warns, 'probe() {}'),
      reset: required(warns, 'reset() {}'),
      pathError: warns,
    },
    settings: ['over', 'headerBytes', 'checksumAt', 'pseudoHeader', 'settings'],
    later: USE_TIMER,
    failure: 'resets-connection',
  },
} satisfies Record<string, Kind>

export type KindName = keyof typeof ROWS

export const KINDS: Readonly<Record<KindName, Kind>> = ROWS

/** What a Promise from a hook or handler means. One from a timer or a callback gets a warning. */
export const promiseRule = (kind: Kind, hook: string): PromiseRule =>
  (kind.hooks[hook] ?? kind.driverHooks?.[hook] ?? kind.handlers?.[hook] ?? warns).promise
