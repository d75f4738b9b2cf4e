/** The environment variables that make a Node.js program use a node's sockets, as `putnext run` does. */
import { clusterEnvironment, withPreload } from '../../stack/ipc/program/environment.ts'
import { controlSocketPath, defaultPortPath, portPathBeside } from '../base/state-dir.ts'
import type { NodeConfig } from '../config/config.ts'
import type { Processors } from '../tasks/tasks.ts'

interface ProgramHost {
  readonly name: string
  readonly config: NodeConfig
  readonly processors?: Processors | null
  openPrograms(path: string): Promise<{ readonly path: string }>
}

export async function programEnvironment(node: ProgramHost): Promise<Record<string, string>> {
  const control = node.config.control ?? controlSocketPath(node.name)
  const port = control === false ? defaultPortPath(node.name) : portPathBeside(control)
  const { path } = await node.openPrograms(port)
  return {
    NODE_OPTIONS: withPreload(''),
    PUTNEXT_PORT: path,
    ...(control === false ? {} : { PUTNEXT_CONTROL: control }),
    ...clusterEnvironment(node.processors?.count ?? 1),
  }
}
