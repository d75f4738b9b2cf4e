import type { LabDirectory } from '../../lab/state/lab-directory.ts'
import { isKernelHost } from '../../lab/topology/is-kernel-host.ts'
import type { Topology } from '../../lab/topology/topology.ts'
import { NoSuchNode } from '../../node/base/find-node.ts'
import { ControlClient } from '../../node/control/client.ts'
import type { Features } from '../../node/features.ts'
import { StackError } from '../../stack/base/errors.ts'

/** A running lab, as far as commands and control ports need it. */
export interface ControlledLab {
  readonly features: Features
  readonly name: string
  readonly directory: LabDirectory
  readonly topology: Topology
}

/** @throws StackError `ERR_NOT_FOUND`, `ERR_NOT_SUPPORTED` */
export function labNodeClient(directory: LabDirectory, topology: Topology, name: string): ControlClient {
  if (!topology.nodes.some(one => one.name === name))
    throw new NoSuchNode(`the lab ${topology.name} has no node ${name}`)
  if (isKernelHost(topology, name))
    throw new StackError('ERR_NOT_SUPPORTED', `${name} is a kernel host: it has no streams or modules`)
  return new ControlClient(directory.socket(name))
}
