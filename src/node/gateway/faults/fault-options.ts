/** Faults as users write them: the keys of `impair`, and destinations in `to`. It loads no stack. */

import { StackError } from '../../../stack/base/errors.ts'
import { readWord } from '../../../stack/base/text/json.ts'
import { checkQueues } from '../../../stack/module/impair/disciplines.ts'
import { parseImpairOptions } from '../../../stack/module/impair/impair-options.ts'
import { impairEntries, refuseOrphanKeys } from '../../config/impair-entries.ts'
import { impairWarnings, splitWords } from '../../config/impair-words.ts'
import { withTrace } from '../../config/trace-file.ts'
import { type DestinationRule, parseRule } from '../rules/rules.ts'

/**
 * A network fault, either as a text such as `slow-4g to=api.example:443 loss=1%` or as an object with those keys.
 *
 * A name in `to` also matches the names that resolved to it through CNAME records or the search list. A destination
 * with a port matches only the first fragment of a datagram. Give values a unit: `loss=0.5` means 50%.
 *
 * With `connect`, the gateway resolves a name only after a flow to it has been passed. A fault for a CNAME target
 * therefore misses the first packets of the first flow. A prefix in `to` matches a passed name if it contains one of
 * the name's real addresses, so up to 4,096 packets wait for `connect` before the fault applies.
 *
 * The counters `in-packets` and `out-packets` count each segment of a GSO packet. `in-bytes` and `out-bytes` count its
 * headers only once, so a transfer shows a few percent more bytes if a fault needs single segments.
 */
export type GatewayFault = string | Readonly<Record<string, unknown>>

/** Most faults at the start. Each is a module, of which a link takes 24. */
const FAULTS_MAX = 16

const badFault = (text: string): StackError =>
  new StackError('ERR_BAD_ARGUMENT', `impair: ${text}`, {
    hint: "write: 'to=api.example:443,192.0.2.0/24 delay=50ms loss=1%'",
  })

export const parseDestinations = (to: string): DestinationRule[] =>
  to.split(',').map(text => parseRule(text, null))

/** A word without a key names a preset. */
export function readWords(words: readonly string[]): Record<string, unknown> {
  const values: Record<string, unknown> = {}
  for (const word of words) {
    const [key, value] = (word.includes('=') ? word.split(/=(.*)/) : ['preset', word]) as [string, string]
    if (Object.hasOwn(values, key))
      throw badFault(word.includes('=') ? `${key} is given twice` : `"${word}" is not KEY=VALUE`)
    values[key] = readWord(value)
  }
  return values
}

/** Checks faults, and reads their traces. @throws StackError */
export function readFaults(faults: GatewayFault | readonly GatewayFault[]): Record<string, unknown>[] {
  const all = [faults].flat()
  if (all.length > FAULTS_MAX) throw badFault(`there are more than ${FAULTS_MAX} faults`)
  return all.map(fault => {
    if (typeof fault !== 'string' && fault !== Object(fault)) throw badFault(`${fault} is not a fault`)
    const { to = '*', ...values } = withTrace(
      typeof fault === 'string' ? readWords(splitWords(fault)) : fault,
      '.',
    )
    parseDestinations(String(to))
    checkQueues(parseImpairOptions(values))
    refuseOrphanKeys(values)
    return { to: String(to), ...values }
  })
}

/** Receives a warning with its code. */
export type WarnOfFault = (code: string, text: string) => void

interface FaultsInput {
  readonly faults?: readonly object[]
  /** Modules of the link, as a node file lists them. */
  readonly modules?: readonly unknown[] | undefined
  readonly events?: readonly { readonly values: object }[] | undefined
}

const valuesOfModules = (modules: readonly unknown[] = []): object[] =>
  modules.map(module => impairEntries(module)[0]?.[1] ?? {})

/** @throws StackError `ERR_BAD_CONFIG` if an `impair` among a link's modules has a value that cannot act */
export function refuseOrphanModuleKeys(modules: FaultsInput['modules']): void {
  for (const values of valuesOfModules(modules)) refuseOrphanKeys(values)
}

/** Gives the warnings that labs give for such values. */
export function warnOfValues({ faults = [], modules, events = [] }: FaultsInput, warn: WarnOfFault): void {
  for (const values of [...faults, ...valuesOfModules(modules), ...events.map(event => event.values)])
    for (const text of impairWarnings(values)) warn('gateway.impair-value', `impair: ${text}`)
}
