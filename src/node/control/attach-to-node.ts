/** Attaches this process to a node as a program. The node opens its port for programs if it has none yet. */
import { StackError } from '../../stack/base/errors.ts'
import { attach, type IpcClient } from '../../stack/ipc/index.ts'
import { portPathBeside } from '../base/state-dir.ts'
import type { ControlClient } from './client.ts'

export async function attachToNode(control: ControlClient): Promise<IpcClient> {
  const port = await control.programs(portPathBeside(control.path)).catch(error => {
    if (error.code !== 'ERR_SHIM_MISSING') throw error
    throw new StackError('ERR_NOT_SUPPORTED', 'the node has no port for programs', {
      hint: 'in a lab of mode inproc, give the node "ipc: true"',
    })
  })
  return await attach(port)
}
