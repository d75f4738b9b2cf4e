/**
 * Declares what options of a node file may do, or hold, beyond plain settings. `*` stands for any key or item of a list.
 * A test fails for each option that accepts a path and is not declared.
 */

import { isTree, type TreePath } from '../../distributed/service/centre/config/tree.ts'
import { COMMANDS_RULE } from '../../distributed/service/centre/protocol/settings.ts'
import { CENTRE_KEYS_RULE, RAFT_RULE } from '../../distributed/store/protocol/port.ts'

const keys = (...texts: string[]): TreePath[] => texts.map(text => text.split('.'))
/** Keys below the two lists of modules to push. */
const pushed = (key: string): string[] => [`links.*.modules.*.${key}`, `autopush.*.*.${key}`]
const withRule = (service: string): string[] => [`services.${service}`, `trust.allow.${service}`]

export const OPTION_EFFECTS = {
  /** Options that run programs without a signature, or let local programs into the node's memory. */
  runs: keys(...withRule('console'), 'services.centre.power', 'ipc'),
  /** Options that name a file which the node writes, or let clients name one. */
  writes: keys(
    ...['nfs', 'mapreduce'].flatMap(withRule),
    ...['authority', 'boot', 'election', 'jobs', 'store', 'witness'].map(one => `services.${one}.directory`),
    ...['services.election.name', 'audit.directory', 'links.*.leaseFile', 'links.*.memory.folder'],
    ...['capture.file', 'bypass.folder'].flatMap(pushed),
  ),
  /** Options that choose files for clients to read, which may be the node's key. */
  serves: keys('services.files.directory', 'services.files.hidden', 'services.files.symlinks'),
  /** Options with which a node takes programs, their arguments or access to files from a store. */
  takesWork: keys('services.jobs', 'services.mapreduce', 'services.nfs.store', 'services.centre.power'),
  /** Options that choose that store, or who may put work into it. */
  choosesWork: keys(
    ...['cluster', 'services.member', 'services.jobs.submitters', 'trust.plain'],
    ...['store', 'etcd'].flatMap(withRule),
    ...['jobs', RAFT_RULE, COMMANDS_RULE, CENTRE_KEYS_RULE].map(rule => `trust.allow.${rule}`),
  ),
  secret: keys('services.view.ticket', 'services.app.args'),
  /** Lists of a program and its arguments. Any argument may be a password, as in `ipmitool -P`, so all are secrets. */
  commands: keys('power.on', 'power.off', 'power.state', 'services.console.terminals.*.command'),
  /** Maps of options for a module or a user's service. They have no schema here, so a secret is known by its name. */
  foreign: keys(...pushed('*'), 'services.own.*'),
} as const

const SECRET_WORD = '(?:secret|password|passphrase|token|ticket|(?<!public.?)key)'
const SECRET_NAME = new RegExp(`${SECRET_WORD}s?$`, 'i')
const PRIVATE_KEY = /-----BEGIN [A-Z0-9 ]*PRIVATE KEY/
/** The text before a URL's password, and the password. */
const URL_PASSWORD = /(:\/\/[^\s/:[]*:)([^\s/]+)(?=@)/g
/** The same for a parameter of its query that has the name of a secret. */
const URL_PARAMETER = new RegExp(`([?&][\\w-]*${SECRET_WORD}=)([^\\s&#]+)`, 'gi')

const isBelow = (path: TreePath, key: TreePath): boolean =>
  key.every((word, at) => word === '*' || word === path[at])

const isSecretPlace = (path: TreePath): boolean =>
  OPTION_EFFECTS.secret.some(key => isBelow(path, key)) ||
  OPTION_EFFECTS.commands.some(key => isBelow(path, key) && path[key.length] !== '0') ||
  OPTION_EFFECTS.foreign.some(key => isBelow(path, key) && path.slice(key.length).some(isSecretName))

const isSecretName = (name: string): boolean => SECRET_NAME.test(name)

/** A number under a plural, as `maxTokens`, counts secrets and is none. */
const isCount = (path: TreePath): boolean => /s$/i.test(path.at(-1) ?? '')

function textWithoutSecrets(text: string, path: TreePath, hide: (secret: string) => string): string {
  if (PRIVATE_KEY.test(text) || isSecretPlace(path)) return hide(text)
  const hidden = (_: string, before: string, secret: string): string => before + hide(secret)
  return text.replace(URL_PASSWORD, hidden).replace(URL_PARAMETER, hidden)
}

/**
 * Copies a node's configuration, as written or checked, for others to read. Every report of one must pass through here.
 * @param path - the place of `value` in a node file, if it is only a part
 * @param hide - returns the text that stands for a secret
 */
export function withoutSecrets<T>(value: T, path: TreePath = [], hide = (_: string) => '(secret)'): T {
  if (typeof value === 'string') return textWithoutSecrets(value, path, hide) as T
  if (typeof value === 'number' && isSecretPlace(path) && !isCount(path)) return hide(`${value}`) as T
  const inner = (one: unknown, key: string | number) => withoutSecrets(one, [...path, `${key}`], hide)
  if (Array.isArray(value)) return value.map(inner) as T
  if (!isTree(value)) return value
  return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, inner(one, key)])) as T
}
