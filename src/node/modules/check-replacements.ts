/** Checks that the protocols which the keys `protocols` and `replace` name are among the loaded files. */
import { StackError } from '../../stack/base/errors.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import { protocolHosts } from '../../stack/transport/custom.ts'

/** @throws StackError `ERR_BAD_CONFIG` */
export function checkProtocolNames(runtime: Runtime, options: object): void {
  const loaded = [...(protocolHosts.get(runtime)?.installed.keys() ?? [])]
  for (const name of Object.keys(options))
    if (!loaded.includes(name))
      throw new StackError('ERR_BAD_CONFIG', `protocols.${name}: no protocol is named "${name}"`, {
        hint: `list its file under "modules"; loaded: ${loaded.join(', ') || 'none'}`,
      })
}

/** @throws StackError `ERR_BAD_CONFIG` */
export function checkReplacements(runtime: Runtime): void {
  const { replace, installed } = protocolHosts.get(runtime)!
  for (const [place, name] of Object.entries(replace))
    if (name !== undefined && !installed.has(name))
      throw new StackError('ERR_BAD_CONFIG', `replace.${place}: no protocol is named "${name}"`, {
        hint: `list its file under "modules"; loaded: ${[...installed.keys()].join(', ') || 'none'}`,
      })
}
