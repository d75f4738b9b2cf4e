/** The effects of the core's options, and the hiding of secrets. `OptionEffects` explains each effect. */

import { type Features, hooksOf, perFeatures } from '../features.ts'
import type { DeclarationHooks, OptionEffects } from './hooks.ts'

type TreePath = readonly string[]

/** Keys below the two lists of modules to push. */
const pushedModuleKeys = (key: string): string[] => [`links.*.modules.*.${key}`, `autopush.*.*.${key}`]

const CORE_EFFECTS: OptionEffects = {
  // It would open a console that the local file keeps to the node itself.
  runs: ['ipc', 'from'],
  writes: [
    'links.*.leaseFile',
    'links.*.memory.folder',
    ...pushedModuleKeys('capture.file'),
    ...pushedModuleKeys('bypass.folder'),
  ],
  serves: ['services.files.directory', 'services.files.hidden', 'services.files.symlinks'],
  harmless: [
    'filter',
    'filter.file',
    'filter.rules',
    'links.*.file',
    'links.*.netns',
    'links.*.modules',
    'links.*.driver',
    'links.*.lower',
    'autopush.*',
    'modules',
    'modules.files',
    'tcp.congestion',
    'replace.tcp',
    'replace.udp',
    'services.app',
    'services.app.module',
    'services.app.args',
    'services.own.*',
  ],
  secret: ['services.app.args'],
  foreign: [...pushedModuleKeys('*'), 'links.*.driver', 'protocols.*', 'services.own.*'],
}

const effectTable = perFeatures(features => {
  const table: Record<string, TreePath[]> = {}
  const ofFeatures = hooksOf<DeclarationHooks>(features).map(feature => feature.effects ?? {})
  for (const effects of [CORE_EFFECTS, ...ofFeatures])
    for (const [effect, keys] of Object.entries<readonly string[]>({ ...effects }))
      table[effect] = [...(table[effect] ?? []), ...keys.map(key => key.split('.'))]
  return table
})

const optionsOf = (features: Features, effect: keyof OptionEffects): readonly TreePath[] =>
  effectTable(features)[effect] ?? []

/** The options that have one of these effects. */
export const optionsWith = (features: Features, ...effects: (keyof OptionEffects)[]): TreePath[] =>
  effects.flatMap(effect => optionsOf(features, effect))

const SECRET_WORD = '(?:secret|password|passphrase|token|ticket|(?<!public.?)key)'
const SECRET_NAME = new RegExp(`${SECRET_WORD}s?$`, 'i')
const PRIVATE_KEY = /-----BEGIN [A-Z0-9 ]*PRIVATE KEY/
/** The text before a URL's password, and the password. */
const URL_PASSWORD = /(:\/\/[^\s/:[]*:)([^\s/]+)(?=@)/g
/** The same for a parameter of its query that has the name of a secret. */
const URL_PARAMETER = new RegExp(`([?&][\\w-]*${SECRET_WORD}=)([^\\s&#]+)`, 'gi')

const isBelow = (path: TreePath, key: TreePath): boolean =>
  key.every((word, at) => word === '*' || word === path[at])

const isSecretPath = (features: Features, path: TreePath): boolean =>
  optionsOf(features, 'secret').some(key => isBelow(path, key)) ||
  optionsOf(features, 'commands').some(key => isBelow(path, key) && path[key.length] !== '0') ||
  optionsOf(features, 'foreign').some(key => isBelow(path, key) && path.slice(key.length).some(isSecretName))

/** A checked link has its driver's options under `options`, which is no key of a node file. */
const asWritten = (path: TreePath): TreePath =>
  isBelow(path, ['links', '*', 'options']) ? path.with(2, 'driver') : path

const isSecretName = (name: string): boolean => SECRET_NAME.test(name)

/** A number under a plural, as `maxTokens`, counts secrets and is none. */
const isCount = (path: TreePath): boolean => /s$/i.test(path.at(-1) ?? '')

function textWithoutSecrets(
  features: Features,
  text: string,
  path: TreePath,
  hide: (secret: string) => string,
): string {
  if (PRIVATE_KEY.test(text) || isSecretPath(features, asWritten(path))) return hide(text)
  const hidden = (_: string, before: string, secret: string): string => before + hide(secret)
  return text.replace(URL_PASSWORD, hidden).replace(URL_PARAMETER, hidden)
}

/**
 * Copies a node's configuration, as written or checked, for others to read. Every report of one must pass through here.
 * @param path - the place of `value` in a node file, if it is only a part
 * @param hide - returns the text that stands for a secret
 */
export function withoutSecrets<T>(
  features: Features,
  value: T,
  path: TreePath = [],
  hide = (_: string) => '(secret)',
): T {
  if (typeof value === 'string') return textWithoutSecrets(features, value, path, hide) as T
  if (typeof value === 'number' && isSecretPath(features, asWritten(path)) && !isCount(path))
    return hide(`${value}`) as T
  const inner = (one: unknown, key: string | number) =>
    withoutSecrets(features, one, [...path, `${key}`], hide)
  if (Array.isArray(value)) return value.map(inner) as T
  if (typeof value !== 'object' || value === null) return value
  return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, inner(one, key)])) as T
}
