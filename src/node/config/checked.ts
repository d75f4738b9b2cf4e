import { StackError } from '../../stack/base/errors.ts'
import type { NodeConfig } from './config.ts'

/** A program in JavaScript can pass the keys as it wrote them. @throws StackError if the defaults are missing */
export function checkedConfig(config: NodeConfig): NodeConfig {
  if (config?.arena?.size !== undefined && config.routes !== undefined) return config
  throw new StackError('ERR_BAD_ARGUMENT', 'Node.start needs a checked configuration', {
    hint: 'pass checkNodeConfig({ ... }) or readNodeConfig(FILE), both from putnext/node',
  })
}
