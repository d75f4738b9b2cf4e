/** An entry in a list of modules to push, in node and lab files: `NAME`, `{NAME: OPTIONS}` or `{NAME: OPTIONS, onFault}`. */
import * as v from 'valibot'
import type { PushSpec } from '../../stack/streams/registry.ts'
import { FAULT_POLICIES, hasMisplacedPolicy, isFaultPolicy } from '../base/fault-policy.ts'
import { byName } from '../services/options.ts'

type ModuleEntry = string | Readonly<Record<string, unknown>>

function mistakeIn(entry: ModuleEntry): string | null {
  if (typeof entry === 'string') return null
  const { onFault, ...modules } = entry
  const [name, ...more] = Object.keys(modules)
  if (name === undefined || more.length > 0)
    return 'must be one module: its name, {name: {options}}, or {name: {options}, onFault: stop}'
  if (onFault === undefined)
    return hasMisplacedPolicy(modules[name])
      ? `onFault goes beside the module's name, not among its options: {${name}: {}, onFault: stop}`
      : null
  if (!isFaultPolicy(onFault)) return `onFault must be "remove" or "stop", not ${JSON.stringify(onFault)}`
  return name === 'ether' ? '"ether" only marks a position in the list, so it takes no onFault' : null
}

export const moduleEntrySchema = v.pipe(
  v.union(
    [
      v.string(),
      v.pipe(
        byName(v.string(), v.unknown()),
        v.metadata({
          properties: {
            onFault: {
              enum: FAULT_POLICIES,
              description: 'If the module fails: "remove" opens its link, "stop" lets no data pass',
            },
          },
        }),
      ),
    ],
    'must be a module: its name, or {name: {options}}',
  ),
  v.rawCheck(({ dataset, addIssue }) => {
    const message = dataset.typed ? mistakeIn(dataset.value) : null
    if (message !== null) addIssue({ message })
  }),
)

/** @param entry - checked */
export function pushSpecOf(entry: ModuleEntry): PushSpec {
  if (typeof entry === 'string') return { module: entry }
  const { onFault, ...modules } = entry
  const [module = '', options] = Object.entries(modules)[0] ?? []
  if (!isFaultPolicy(onFault)) return { module, options }
  // YAML has null for a name without options.
  return { module, ...(options !== null && { options }), onFault }
}
