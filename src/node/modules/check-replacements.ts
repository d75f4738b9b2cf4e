/** Checks that the protocols which the keys `protocols` and `replace` name are among the loaded files. */
import { StackError } from '../../stack/base/errors.ts'
import type { NodeConfig } from '../config/config.ts'

/** @param loaded - the names of the protocols @throws StackError `ERR_BAD_CONFIG` */
export function checkProtocolNames(
  { protocols = {}, replace = {} }: Pick<NodeConfig, 'protocols' | 'replace'>,
  loaded: readonly string[],
): void {
  const named = [
    ...Object.keys(protocols).map(name => [`protocols.${name}`, name]),
    ...Object.entries(replace).map(([location, name]) => [`replace.${location}`, name]),
  ]
  for (const [key, name] of named)
    if (name !== undefined && !loaded.includes(name))
      throw new StackError('ERR_BAD_CONFIG', `${key}: no protocol is named "${name}"`, {
        hint: `list its file under "modules"; loaded: ${loaded.join(', ') || 'none'}`,
      })
}
