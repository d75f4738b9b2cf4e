/**
 * An entry in a list of modules to push, in node and lab files: `NAME`, `{NAME: OPTIONS}` or `{NAME: OPTIONS, onFault}`.
 * An entry of `autopush` may also have `port`.
 */
import * as v from 'valibot'
import { portProblem } from '../../stack/streams/autopush-port.ts'
import type { AutopushSpec, PushSpec } from '../../stack/streams/registry.ts'
import { FAULT_POLICIES, hasMisplacedPolicy, isFaultPolicy } from '../base/fault-policy.ts'
import { byName } from '../services/options.ts'

type ModuleEntry = string | Readonly<Record<string, unknown>>

function entryProblem(entry: ModuleEntry): string | null {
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

const entrySchema = (properties: object, check: (entry: ModuleEntry) => string | null) =>
  v.pipe(
    v.union(
      [
        v.string(),
        v.pipe(
          byName(v.string(), v.unknown()),
          v.metadata({
            properties: {
              ...properties,
              onFault: {
                enum: FAULT_POLICIES,
                description:
                  'If the module fails: "stop", the default, lets no data pass; "remove" opens its link',
              },
            },
          }),
        ),
      ],
      'must be a module: its name, or {name: {options}}',
    ),
    v.rawCheck(({ dataset, addIssue }) => {
      const message = dataset.typed ? check(dataset.value) : null
      if (message !== null) addIssue({ message })
    }),
  )

export const moduleEntrySchema = entrySchema({}, entry =>
  splitPort(entry).port === undefined
    ? entryProblem(entry)
    : '"port" beside a module is only for autopush; an option of the module is written {name: {port: 80}}',
)

export const autopushEntrySchema = entrySchema(
  {
    port: {
      anyOf: [{ type: 'integer' }, { type: 'array', items: { type: 'integer' } }],
      description: 'Only for connections whose server has this port, or a port of this list',
    },
  },
  entry => {
    const { port, rest } = splitPort(entry)
    return entryProblem(rest) ?? (port === undefined ? null : portProblem(port))
  },
)

/** Without another name beside it, "port" is the name of a module. */
function splitPort(entry: ModuleEntry): { readonly port?: unknown; readonly rest: ModuleEntry } {
  if (typeof entry === 'string') return { rest: entry }
  const { port, ...rest } = entry
  return Object.keys(rest).some(key => key !== 'onFault') ? { port, rest } : { rest: entry }
}

/** @param entry - checked */
export function parseAutopushSpec(entry: ModuleEntry): AutopushSpec {
  const { port } = splitPort(entry) as Pick<AutopushSpec, 'port'>
  return { ...parsePushSpec(entry), ...(port !== undefined && { port }) }
}

/** @param entry - checked */
export function parsePushSpec(entry: ModuleEntry): PushSpec {
  const { rest } = splitPort(entry)
  if (typeof rest === 'string') return { module: rest }
  const { onFault, ...modules } = rest
  const [module = '', options] = Object.entries(modules)[0] ?? []
  if (!isFaultPolicy(onFault)) return { module, options }
  // YAML has null for a name without options.
  return { module, ...(options !== null && { options }), onFault }
}
