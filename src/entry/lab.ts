/// <reference types="node" preserve="true" />
/**
 * `putnext/lab` starts labs from a test or another program: in network namespaces, in one process, or in virtual
 * time. Begin with `startLab`. See docs/guides/labs-in-tests.md and docs/guides/labs.md.
 */

import type { LabFileOptions } from '../lab/file/lab-file.ts'
import * as labFile from '../lab/file/lab-file.ts'
import type { LabNodeName, NamesOfKeys } from '../lab/owner/node-names.ts'
import type { StartLabOptions } from '../lab/owner/start-lab.ts'
import * as keeper from '../lab/owner/start-lab.ts'
import type { StartedLab as CoreLab } from '../lab/owner/started-lab.ts'
import type { LabFileInput } from '../lab/topology/schema.ts'
import { ControlClient } from './control-client.ts'
import type { Topology } from './lab-types.ts'
import { LIBRARY_FEATURES } from './node-class.ts'

export type { LabAuthority } from '../features/trust/lab/lab-authority.ts'
export type { LabFileOptions } from '../lab/file/lab-file.ts'
export type { LabLinkStatus, LabNodeStatus, LabStatus } from '../lab/inspect/status.ts'
export type { LabForwardOptions } from '../lab/kinds/lab-forward.ts'
export type { LabPopOptions, LabPushOptions } from '../lab/kinds/lab-modules.ts'
export type { LabExecResult, LabProgram } from '../lab/kinds/programs/lab-program.ts'
export type {
  LabExecOptions,
  LabProgramOptions,
  LabSpawnOptions,
} from '../lab/kinds/programs/program-options.ts'
export type { CertifierFiles } from '../lab/lab-feature.ts'
export type { LabCapture, LabCaptureOptions, LabPacket } from '../lab/owner/lab-capture.ts'
export type { LabNodeName, NamesOfKeys } from '../lab/owner/node-names.ts'
export { type StartLabOptions, whyNoLab } from '../lab/owner/start-lab.ts'
export type { LabCallOptions } from '../lab/owner/started-lab.ts'
export type { PlayedReports } from '../lab/play/play.ts'
export type { LabMode } from '../lab/topology/mode.ts'
export type { LabFileInput } from '../lab/topology/schema.ts'
export type {
  Dependency,
  LabAction,
  LabEvent,
  LabLink,
  LabModule,
  LabOutage,
  LabRouting,
  LinkEnd,
  MachinesOfLab,
  NodeKind,
  PartActions,
  PlannedRoute,
  PortOnHost,
} from '../lab/topology/topology.ts'
export { InprocLab } from './inproc-lab.ts'
export type { InprocOptions, LabNode, Topology } from './lab-types.ts'

const LIBRARY = { features: LIBRARY_FEATURES, clientClass: ControlClient }

/**
 * A lab that {@link startLab} has started. It ends with {@link close}, or with this process, which it does not keep
 * alive. After its end, calls reject with `ERR_STREAM_CLOSED`, or with `ERR_HANGUP` if something else has ended it.
 *
 * In the mode `sim`, virtual time stands still while your code runs. Prepare the lab with {@link fault}, and then let
 * {@link play} run it to its end. To run your own code in virtual time, use `putnext/simulate`.
 *
 * `Names` are the names of the nodes, which the compiler checks if the lab was given as an object.
 * @sealed
 */
declare class StartedLab<Names extends string = string> extends CoreLab<Names> {
  /** The lab's nodes and links, with their addresses. */
  readonly topology: Topology
  /**
   * Returns a client for the control port of a node's stack. Its `plumbing()` has the counters of the node's modules.
   * @throws StackError `ERR_NOT_SUPPORTED` for a kernel host
   */
  control<Node extends string>(node: LabNodeName<Names, Node>): Promise<ControlClient>
}

export type { StartedLab }

/**
 * Reads and validates a lab file, and returns the lab's topology.
 * @throws {@link StackError} if the file cannot be read, and the errors of {@link parseLab}
 */
export function readLab(path: string, options: LabFileOptions = {}): Topology {
  return labFile.readLab(LIBRARY_FEATURES, path, options)
}

/**
 * Parses and validates the text of a lab file, and returns the lab's topology. Settings that cannot act in its mode
 * are listed in `ignored`, and a start refuses them.
 * @param name - the file's name, for error messages
 * @throws {@link ConfigError} if the file is invalid
 */
export function parseLab(name: string, text: string, options: LabFileOptions = {}): Topology {
  return labFile.parseLab(LIBRARY_FEATURES, name, text, options)
}

/**
 * Starts a lab, and resolves when all its nodes are healthy. It needs root only where `putnext lab up` does.
 *
 * A separate process holds the lab on this machine, and removes it when this process ends, even by SIGKILL. Each call
 * starts a separate lab, so tests can run in parallel. Events are played only by {@link StartedLab.play}.
 * @param file - the path of a lab file, or its content as an object
 * @throws ConfigError for a wrong file; StackError `ERR_PERMISSION` or `ERR_NOT_SUPPORTED` where {@link whyNoLab} gives a reason. If a node
 * does not start, the error has the last lines of its log, and nothing is left.
 * @example
 * ```js
 * import { startLab } from 'putnext/lab'
 *
 * const lab = await startLab({ nodes: { a: {}, b: {} }, links: ['a -- b'] }, { mode: 'sim' })
 * await lab.fault('impair a--b delay=10ms')
 * const { traffic } = await lab.play([{ 'at 0s': 'ping a b every=100ms for=1s' }])
 * console.log(traffic[0].meanMs)
 * await lab.close()
 * ```
 * Output:
 * ```text
 * 20
 * ```
 */
export function startLab<Keys extends string = string>(
  file: string | URL | (LabFileInput & { nodes: { [Key in Keys]?: LabFileInput['nodes'][string] } }),
  options: StartLabOptions = {},
): Promise<StartedLab<NamesOfKeys<Keys>>> {
  return keeper.startLab(LIBRARY, file, options) as Promise<StartedLab<NamesOfKeys<Keys>>>
}

/**
 * Opens a lab that is already up on this machine, such as one that vitest's `globalSetup` or `putnext lab up` has
 * started. Its `close` ends only the programs, forwards and captures of this caller, and leaves the lab and its faults.
 * @throws StackError `ERR_NOT_FOUND` if there is no such lab, `ERR_NOT_SUPPORTED` for a simulation or several machines
 */
export function attachToLab<Names extends string = string>(
  name: string,
  options: Pick<StartLabOptions, 'until'> = {},
): Promise<StartedLab<Names>> {
  return keeper.attachToLab(LIBRARY, name, options) as Promise<StartedLab<Names>>
}
