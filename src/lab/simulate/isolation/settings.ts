/** Node's settings for the whole process. A host has its own where Node's reading can be intercepted. */
import buffer from 'node:buffer'
import crypto from 'node:crypto'
import dns from 'node:dns'
import events from 'node:events'
import Module from 'node:module'
import net from 'node:net'
import stream from 'node:stream'
import tls from 'node:tls'
import zlib from 'node:zlib'
import { type ProgramIncarnation, perIncarnation } from '../incarnation.ts'
import type { Patches, Untyped } from '../patches.ts'
import { atEnd, isolatePerHost, swapForHosts } from './for-hosts.ts'

interface Setting {
  get(): unknown
  set(value: unknown): unknown
}

const settingOf = (owner: Untyped, name: string): Setting => ({
  get: owner[`get${name}`],
  set: owner[`set${name}`],
})

const valuesOf = perIncarnation(() => new Map<Setting, unknown>())

/** Gives Node an incarnation's values while `work` runs. */
function withValues<T>(incarnation: ProgramIncarnation, work: () => T): T {
  const before = [...valuesOf(incarnation).keys()].map(setting => [setting, setting.get()] as const)
  for (const [setting, value] of valuesOf(incarnation)) setting.set(value)
  try {
    return work()
  } finally {
    for (const [setting, value] of before) setting.set(value)
  }
}

function isolateSetting(patches: Patches, owners: object[], name: string): void {
  const setting = settingOf(owners[0], name)
  for (const owner of owners) {
    swapForHosts(patches, owner, `get${name}`, incarnation => withValues(incarnation, setting.get))
    swapForHosts(patches, owner, `set${name}`, (incarnation, [value]) => {
      // Node checks and rounds the value.
      const before = setting.get()
      setting.set(value)
      valuesOf(incarnation).set(setting, setting.get())
      setting.set(before)
    })
  }
}

const caCertificatesOf = perIncarnation((): { list?: string[] } => ({}))

function patchTls(patches: Patches): void {
  const defaults = ['CIPHERS', 'ECDH_CURVE', 'MIN_VERSION', 'MAX_VERSION'].map(name => `DEFAULT_${name}`)
  isolatePerHost(patches, tls, [...defaults, 'CLIENT_RENEG_LIMIT', 'CLIENT_RENEG_WINDOW'])
  swapForHosts(patches, tls, 'setDefaultCACertificates', (incarnation, [given], original) => {
    if (!Array.isArray(given)) return original(given)
    const texts = given.map(one => (ArrayBuffer.isView(one) ? new TextDecoder().decode(one as Untyped) : one))
    const each = texts.flatMap(text => text.split(/(?<=-----END CERTIFICATE-----)(?=.*-----BEGIN)/s))
    caCertificatesOf(incarnation).list = [
      ...new Set(each.map(text => String(new crypto.X509Certificate(text)))),
    ]
  })
  swapForHosts(patches, tls, 'getCACertificates', (incarnation, [type = 'default'], original) => {
    return (type === 'default' && caCertificatesOf(incarnation).list) || original(type)
  })
  swapForHosts(patches, tls, 'createSecureContext', (incarnation, [options], original) => {
    const { list } = caCertificatesOf(incarnation)
    return original(list && !options?.ca ? { ...options, ca: list } : options)
  })
}

/**
 * Node reads these settings where no patch reaches. Each has the value of the latest living host that set it.
 * @param settingFor - returns the setting that a call with these arguments changes
 */
function shareSetting(
  patches: Patches,
  owner: object,
  key: string,
  settingFor: (args: unknown[]) => Setting,
): void {
  const claims = new Map<Setting, Map<ProgramIncarnation | null, unknown>>()
  swapForHosts(patches, owner, key, (incarnation, args, original) => {
    if (args[0] === undefined && args.length < 2) return original(...args)
    const setting = settingFor(args)
    const values = claims.get(setting) ?? new Map<ProgramIncarnation | null, unknown>([[null, setting.get()]])
    const result = original(...args)
    const isFirst = !values.delete(incarnation)
    claims.set(setting, values.set(incarnation, setting.get()))
    if (isFirst)
      atEnd(incarnation, () => values.delete(incarnation) && setting.set([...values.values()].at(-1)))
    return result
  })
}

function shareSettings(patches: Patches): void {
  const { getDefaultHighWaterMark: get, setDefaultHighWaterMark: set } = stream
  const [bytes, objects] = [false, true].map(
    (mode): Setting => ({ get: () => get(mode), set: value => set(mode, value as number) }),
  )
  shareSetting(patches, stream, 'setDefaultHighWaterMark', ([mode]) => (mode ? objects! : bytes!))
  const umask: Setting = { get: process.umask, set: process.umask as Setting['set'] }
  shareSetting(patches, process, 'umask', () => umask)
  for (const [owner, name] of [
    [crypto, 'Fips'],
    [zlib, 'MaxZipContentSize'],
  ] as const) {
    const setting = settingOf(owner, name)
    shareSetting(patches, owner, `set${name}`, () => setting)
  }
}

/** Accessors that cannot be replaced. They get their values back after the run. */
const ACCESSORS: readonly (readonly [Untyped, string])[] = [
  [events, 'defaultMaxListeners'],
  [events, 'captureRejections'],
  [buffer, 'INSPECT_MAX_BYTES'],
  ...Object.keys(process.report)
    .filter(key => typeof Reflect.get(process.report, key) !== 'function')
    .map(key => [process.report, key] as const),
]

export function patchSettings(patches: Patches): void {
  isolateSetting(patches, [dns, dns.promises], 'DefaultResultOrder')
  isolateSetting(patches, [net], 'DefaultAutoSelectFamily')
  isolateSetting(patches, [net], 'DefaultAutoSelectFamilyAttemptTimeout')
  swapForHosts(patches, net.Socket.prototype, 'connect', function (incarnation, args, original) {
    return withValues(incarnation, () => original.apply(this, args))
  })
  patchTls(patches)
  isolatePerHost(patches, Error, ['prepareStackTrace'])
  shareSettings(patches)
  for (const [owner, key] of ACCESSORS) {
    const before = owner[key]
    patches.onUndo(() => owner[key] === before || Reflect.set(owner, key, before))
  }
  // The hooks would change the runner's loader for good, and a host's files do not pass them.
  for (const name of ['register', 'registerHooks'])
    swapForHosts(patches, Module, name, () => {
      process.emitWarning(`module.${name}() has no effect in a simulated host`)
      return name === 'register' ? undefined : { deregister() {} }
    })
}
