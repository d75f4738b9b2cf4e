/**
 * All that a feature may do to a lab, in the order of its life cycle. The types that the hooks name follow in the same
 * order. The hooks for nodes are in `node/node-feature.ts`.
 */

import type { EventLog } from '../node/base/event-log.ts'
import type { NodeConfig } from '../node/config/config.ts'
import type { KeySet, NodeConfigInput } from '../node/config/schema.ts'
import type { ControlClient } from '../node/control/client.ts'
import { type Features, hooksOf } from '../node/features.ts'
import type { CloseReport, Node, NodeOptions } from '../node/node.ts'
import type { NodeFeature } from '../node/node-feature.ts'
import type { Disk } from '../stack/machine/disk.ts'
import type { Machine } from '../stack/machine/machine.ts'
import type { Player, RunningNodes, SimStage } from './player/player.ts'
import type { LabDiagnostic, LabKeyPath, ReportDiagnostic } from './topology/diagnostics.ts'
import type { LabMode } from './topology/mode.ts'
import type { LabInput } from './topology/schema.ts'
import type { LabAction, LabEvent, LabNode, Topology } from './topology/topology.ts'

/** A feature of nodes and labs. */
export interface LabFeature extends NodeFeature, LabHooks {}

/** @typeParam Input - a lab file with the feature's own keys, which are optional */
export interface LabHooks<Input extends LabInput = LabInput> {
  // Reading the file

  /** Keys at the top level of lab files. Add their names to `LabFileInput`, so that programs can write them. */
  readonly labKeys?: KeySet
  /** Returns the feature's settings that cannot act in this mode. The lab then does not run. */
  ignoredInLab?(input: Input, mode: LabMode): readonly LabDiagnostic[]
  /** Keys on the nodes of lab files. A key of node files that neither hook declares is passed on as it is written. */
  readonly labNodeKeys?: LabNodeKeys
  /** Returns the nodes with the feature's own fields, as plain JSON. Services have addresses and absolute paths by now. */
  placeInLab?(nodes: readonly LabNode[], file: LabParseContext<Input>): readonly LabNode[]
  /** Turns those fields into keys of the node's file. */
  inNodeFile?(node: LabNode): NodeKeys | undefined
  /** Returns true if a node's dry run may find a mistake that its start only logs. `lab up` then makes that dry run. */
  needsTrial?(node: LabNode): boolean
  /** Removes from a node's dry run the settings that cannot start before the lab is up. */
  inLabTrial?(config: NodeConfig): NodeConfig

  // Bringing the lab up

  /** Further addresses that a node announces on its links. Its services may still be malformed. */
  announcedBy?(node: LabNode): readonly string[]
  /** Gives each node a certificate before it starts. The role of the feature `trust`; no other may have it. */
  readonly certifier?: LabCertifier
  /** Starts and restarts some nodes in place of the lab. The role of the feature `centre`. */
  readonly supervision?: LabSupervision
  /** Modes `inproc` and `sim`: returns the keys that name folders which end with the lab. Called before each start. */
  inHome?(file: NodeConfigInput, home: NodePaths): NodeKeys | undefined
  /** Mode `netns`: resolves when the feature's services on a node are ready. Called once all nodes run. */
  untilServing?(node: LabNode, control: ControlClient): Promise<unknown> | undefined
  /** Mode `sim`: services that every node has, unless its file says otherwise. */
  readonly simServices?: LabNode['services']

  // Playing events

  /** The feature's events, by the name of their action. Add the names to `PartActions`. */
  readonly events?: LabActions
  /** Mode `sim`: loads the players of the events that take virtual time. Each simulation makes one of each. */
  players?(): Promise<readonly (new (stage: SimStage) => Player)[]>
  /** Mode `sim`: the entries of a node's log that are printed, as `NODE VERB: TEXT`. */
  readonly simLog?: readonly (readonly [event: RegExp, verb: string])[]

  // Taking the lab down

  /** A node's rank in the order of shutdown, lowest first; 2 by default. A node that needs others to end ranks low. */
  endingTurn?(node: Omit<LabNode, 'dependsOn'>, features: Features): 0 | 1 | 2
  /** Mode `netns`: time that a node's services need to stop, in ms. The node is killed that much later. */
  graceMs?(node: Omit<LabNode, 'dependsOn'>): number
}

/** Add those that node files lack to `WrittenNode`, so that programs can write them. */
export interface LabNodeKeys extends KeySet {
  /** The kinds of nodes on which the keys have an effect. On other nodes they get a notice, and are not inherited. */
  readonly actOn: 'stacks' | 'stacks and kernel hosts' | 'all nodes'
  /** Mappings in which a node's entries are added to those of `defaults.node`. Any other key replaces its default. */
  readonly merged?: readonly string[]
  /** Keys that only commands read, from the node's field of the same name. A change does not restart the node. */
  readonly forCommands?: readonly string[]
}

/** A lab file while it is read. */
export interface LabParseContext<Input extends LabInput = LabInput> {
  readonly features: Features
  readonly input: Input
  readonly mode: LabMode
  /** Base for the paths in the file. */
  readonly directory: string
  readonly complain: ReportDiagnostic
  /** Replaces a node's name with its address, or complains. Leaves an address as it is. */
  addressOf(text: string, path: LabKeyPath): string
  /** Returns true if the node's filter may treat forwarded TCP differently from a user's transport. */
  filtersForwardedTcp(node: LabNode): boolean
  /** Name of a node's own folder within a directory that the file names. */
  folderOf(node: LabNode): string
  /** Absolute path of a node's data in a directory that the file names: on its virtual disk, or in its own folder. */
  dataPathOf(node: LabNode, directory: string): string
}

/** Keys that are added to a node file, or that replace those that it has. */
export type NodeKeys = Readonly<Record<string, unknown>>

export interface LabCertifier {
  /** Returns true if the node gets a certificate, so that its services ask callers for theirs. */
  certifies(node: LabNode): boolean
  /** Mode `netns`: called before each start of a stack or a kernel host, and when the lab changes around it. */
  inNamespace(features: Features, node: LabNode, topology: Topology, files: CertifierFiles): Promise<NodeKeys>
  /** A lab on several machines: called once where it is started. Each machine gets a copy of the folder `files.trust`. */
  beforeMachines(features: Features, topology: Topology, files: CertifierFiles): Promise<void>
  /** Modes `inproc` and `sim`: called before the first node starts. @param virtualMs - time of day in a simulation */
  inProcess(features: Features, topology: Topology, virtualMs?: () => number): Promise<InprocCertifier>
}

export const labHooks = (features: Features): readonly LabFeature[] => hooksOf(features)

export const labCertifier = (features: Features): LabCertifier | undefined =>
  labHooks(features).find(({ certifier }) => certifier !== undefined)?.certifier

export const announcedAddresses = (features: Features, node: LabNode): string[] =>
  labHooks(features).flatMap(feature => feature.announcedBy?.(node) ?? [])

/** The paths in a lab's directory that its certificate authority uses. A node's files are removed with the node. */
export interface CertifierFiles {
  /** Directory of the lab's certificate authority. */
  readonly trust: string
  /** Paths of a node's root certificate, certificate and key. */
  trustFiles(node: string): { readonly root: string; readonly certificate: string; readonly key: string }
  /** Path of a node's control socket. */
  socket(node: string): string
}

export interface InprocCertifier {
  /** Called before each start of a node. */
  keysOf(node: LabNode, home: NodePaths): NodeKeys
  /** Called when a lab that other commands can find is up. */
  onUp(files: CertifierFiles): void
}

/** The paths of a node in a lab in one process. */
export interface NodePaths {
  /** Path of the node's control port, if it has one. */
  readonly control: string | undefined
  /** Returns the path for a folder that ends with the lab. */
  folder(name: string): string
}

export interface LabSupervision {
  /** The nodes whose files have this key are supervised. In mode `netns`, their own process does that. */
  readonly key: string
  /** Modes `inproc` and `sim`: called before the lab starts a node. */
  keysOf(node: LabNode, home: NodePaths): NodeKeys | undefined
  /** Modes `inproc` and `sim`, and a `World`: loads the class of the supervisors. Each node gets its own. */
  readonly load: LoadSupervisor
}

export type LoadSupervisor = () => Promise<new (place: SupervisorContext) => Supervisor>

/** Called for each incarnation of a node. It may return a function, which is called before that one ends. */
export type LifeListener<Made = Node> = (node: Made) => Promise<(() => Promise<void>) | undefined> | undefined

export interface SupervisorContext {
  readonly features: Features
  /** The supervisor's own machine, which outlasts the node's incarnations. */
  readonly machine: Machine
  readonly disk: Disk
  readonly events: EventLog
  /** The result of `checkNodeConfig`, not a copy. */
  readonly config: NodeConfig
  /** Base directory for the paths in that file. */
  readonly directory: string
  readonly onIncarnation?: LifeListener | undefined
  /** Delays an incarnation while others start. @returns a function to call when the incarnation has started or ended */
  waitToStart?(signal: AbortSignal): Promise<() => void>
  start(config: NodeConfig, options: NodeOptions): Promise<Node>
  onEnded(node: Node, report: CloseReport): void
}

export interface Supervisor {
  /** Null between two incarnations. */
  readonly node: Node | null
  /** The first incarnation that starts. */
  readonly first: Promise<Node>
  /** Ends the node in order, and itself. */
  stop(): Promise<void>
  /** Ends the node and itself at once. */
  kill(): Promise<void>
  /** Ends the node as a crash does, and stays. */
  crash(reason: string): Promise<void>
}

export type LabActions<Name extends string = string> = Readonly<Record<Name, ActionRules>>

export interface ActionRules {
  /**
   * Kind and number of its targets. For `nodes` and `groups` the number is a minimum. With 0, a link is optional.
   * Each of `ranges` is a node, a range of nodes, or a list of these with commas. `traffic` is `[PEER--]NODE[:PORT]`.
   */
  readonly targets: readonly ['link' | 'node' | 'nodes' | 'groups' | 'ranges' | 'traffic', number]
  /** Its options, each with the form of its value. */
  readonly options?: Readonly<Record<string, RegExp>>
  /** The action that undoes this one once the `for=` time has passed. */
  readonly undo?: LabAction
  /** For an action that ends by itself after the `for=` time: its duration without that option, in ms. */
  readonly lastsMs?: number
  /** The action is performed by a program on the target nodes. */
  readonly isProgram?: boolean
  /** The page of a simulated lab may play this program. Never set it for one that takes a file. */
  readonly isOnPage?: boolean
  /** Messages list the action behind this one. Default: the one before it in its feature, or the last of all. */
  readonly after?: LabAction
  /** Checks the nodes of an action that takes `node` or `nodes`. @throws RangeError */
  checkNodes?(nodes: readonly LabNode[], mode: Topology['mode']): void
  /** Checks what the forms of `options` cannot. @throws RangeError */
  check?(event: LabEvent, topology: Topology): void
  /** Loads what plays it in the modes `inproc` and `sim`. An action that needs virtual time has a `Player` instead. */
  load?(): Promise<PlayEvent>
}

/**
 * Plays an event. Virtual time stands still until it is done, so it only begins what takes time on a node.
 * @param say - prints a line among those of the lab
 */
export type PlayEvent = (event: LabEvent, lab: RunningNodes, say: (text: string) => void) => unknown
