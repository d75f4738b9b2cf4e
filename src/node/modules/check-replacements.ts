/** Checks that the protocols which the key `replace` names are among the loaded files. */
import { StackError } from '../../stack/base/errors.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import { protocolHosts } from '../../stack/transport/custom.ts'

/** @throws StackError `ERR_BAD_CONFIG` */
export function checkReplacements(runtime: Runtime): void {
  const { replace, installed } = protocolHosts.get(runtime)!
  for (const [place, name] of Object.entries(replace))
    if (name !== undefined && !installed.has(name))
      throw new StackError('ERR_BAD_CONFIG', `replace.${place}: no protocol is named "${name}"`, {
        hint: `list its file under "modules"; loaded: ${[...installed.keys()].join(', ') || 'none'}`,
      })
}
