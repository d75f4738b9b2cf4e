/** The key `filter` of node files and of the nodes of lab files. */
import { resolve } from 'node:path'
import * as v from 'valibot'
import { StackError } from '../../stack/base/errors.ts'
import { readTextFile } from '../../stack/host/file/text-file.ts'
import type { RuleFilter } from '../../stack/inet/filter/filter.ts'
import type { InetStack } from '../../stack/inet/stack.ts'
import { descriptionWithDefault } from '../services/options.ts'

type FilteringNetwork = Partial<Pick<InetStack, 'filter'>>

/** Size of the longest file of rules, in bytes. Its text must fit into one request to the control port. */
const RULES_BYTES_MAX = 2 * 1024 * 1024
const CONNECTIONS_MESSAGE = 'must be 16 to 4194304'

const settings = v.strictObject({
  rules: v.pipe(v.optional(v.string()), v.description('Rules in the syntax of nft')),
  file: v.pipe(
    v.optional(v.pipe(v.string(), v.nonEmpty('must be a path'))),
    v.description('A file with the rules, relative to this file'),
  ),
  connections: v.pipe(
    v.optional(
      v.pipe(
        v.number(CONNECTIONS_MESSAGE),
        v.integer(CONNECTIONS_MESSAGE),
        v.minValue(16, CONNECTIONS_MESSAGE),
        v.maxValue(2 ** 22, CONNECTIONS_MESSAGE),
      ),
    ),
    descriptionWithDefault('Maximum number of connections that the filter tracks', 65_536),
  ),
})

export type FilterConfig = v.InferOutput<typeof settings>

export const filterSchema = v.pipe(
  v.union(
    [v.string(), settings],
    'must be rules, the path of a file with rules, or {rules, file, connections}',
  ),
  v.transform((given): FilterConfig => {
    if (typeof given !== 'string') return given
    return /[{\n]|^$/.test(given) ? { rules: given } : { file: given }
  }),
  v.check(({ rules, file }) => rules === undefined || file === undefined, 'give rules or file, not both'),
  v.description(
    'A packet filter for all links: rules in the syntax of nft, or the path of a file that has them',
  ),
)

/** @returns the rules, and their name in messages @throws StackError if the file cannot be read */
export function readRules(
  { rules = '', file }: FilterConfig,
  directory = '.',
): [text: string, source: string] {
  if (file === undefined) return [rules, 'filter']
  return [readTextFile(resolve(directory, file), { maxBytes: RULES_BYTES_MAX }), file]
}

/** Replaces all rules. @throws StackError `ERR_BAD_CONFIG` with line and column, or as {@link readRules} */
export async function startFilter(
  network: FilteringNetwork,
  config: FilterConfig,
  directory?: string,
): Promise<RuleFilter> {
  if (network.filter === undefined)
    throw new StackError('ERR_NOT_SUPPORTED', 'the network of this node has no filter')
  const filter = await network.filter(config.connections)
  filter.change(...readRules(config, directory), true)
  return filter
}

/** Checks the rules without a node. @throws StackError as {@link startFilter} */
export async function checkFilter(config: FilterConfig, directory: string): Promise<void> {
  const { readCommands } = await import('../../stack/inet/filter/rules/read-commands.ts')
  readCommands(...readRules(config, directory))
}
