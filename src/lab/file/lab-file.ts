/** Reads a lab file: YAML, shape, meaning. Errors are reported with line and column. */

import { dirname } from 'node:path'
import * as v from 'valibot'
import { tinyBursts } from '../../node/config/impair-entries.ts'
import { unitlessNumbers } from '../../node/config/impair-words.ts'
import { servicesSchema } from '../../node/config/services.ts'
import { TraceFiles } from '../../node/config/trace-file.ts'
import { type ConfigFile, formatProblem } from '../../node/config/yaml-reader.ts'
import type { Features } from '../../node/features.ts'
import { StackError } from '../../stack/base/errors.ts'
import { readTextFile } from '../../stack/host/file/text-file.ts'
import type { LabDiagnostic, ReportDiagnostic } from '../topology/diagnostics.ts'
import { withIgnored } from '../topology/ignored.ts'
import { hostField } from '../topology/kernel-host.ts'
import type { LabMode } from '../topology/mode.ts'
import type { LabInput } from '../topology/schema.ts'
import type { Topology } from '../topology/topology.ts'
import { asCopy } from './copies.ts'
import { droppedByEvents } from './events/dropped-by-events.ts'
import { expandLab } from './expand/expand.ts'
import { chargeEvents, chargeFlows, chargeNodesAndLinks, countCopies } from './expand/extent.ts'
import { applyDefaults } from './expand/node-defaults.ts'
import { expandRanges } from './expand/ranges.ts'
import { labSchema } from './feature-settings.ts'
import { ignoredSettings } from './ignored-settings.ts'
import { migrateLab } from './migrate/migrate.ts'
import { placeLinkModules, placeModules } from './modules.ts'
import { checkNodes } from './node-check.ts'
import { queueDiagnostics } from './queues.ts'
import { placeServices } from './service-references.ts'
import { readWithVariables, type Variables } from './variables.ts'

/** The places of services, whose options are checked with the file of each node. */
function servicesInLab(features: Features): v.GenericSchema {
  const node = v.object({ services: servicesSchema(features) })
  return v.object({ nodes: v.record(v.string(), node), defaults: v.object({ node }) })
}

/** Settings that override those of a lab file when it is read. */
export interface LabFileOptions {
  /** Overrides the file's mode. */
  readonly mode?: string
  /** Overrides the file's seed. */
  readonly seed?: number
  /** True acts like `shareProcesses: true` in the file. A number there stays. */
  readonly shareProcesses?: boolean
  /** Values for the file's `variables`, in place of their defaults. */
  readonly variables?: Variables | undefined
  /** Overrides the file's name. The nodes of such a copy keep their data in folders of their own. */
  readonly name?: string | undefined
  /** Number that is added to each port of the host under `ports`. Default: that of the running lab. */
  readonly portOffset?: number | undefined
  /** True if the lab will run on several machines. Otherwise the key `machine` cannot act. */
  readonly onMachines?: boolean
  /** Base directory for paths in the file; the working directory by default. */
  readonly directory?: string
  /** Looks up the running lab of that name. Values that the file omits are kept from it. */
  readonly running?: (name: string) => Topology | null
  /** Called for valid but possibly misleading settings. The text includes the line number. */
  readonly warn?: (text: string) => void
}

/**
 * Parses and validates the text of a lab file, and returns the lab's topology. Settings that cannot act in its mode
 * are listed in `ignored`, and a start refuses them.
 * @param name - the file's name, for error messages
 * @throws {@link ConfigError} if the file is invalid
 */
export function parseLab(
  features: Features,
  name: string,
  text: string,
  options: LabFileOptions = {},
): Topology {
  const { file, variables, unused } = readWithVariables(features, name, text, options.variables)
  const { input: written, refuse, asWritten } = parseInput(features, file)
  const mode = labMode(options.mode ?? written.mode)
  // A simulation must give the same run for the same file, whatever other labs are up.
  const running = mode === 'netns' ? options.running : undefined
  const copy = asCopy(written, lab => options.portOffset ?? running?.(lab)?.portOffset ?? 0, options.name)
  const directory = options.directory ?? '.'
  refuse(chargeEvents(copy.events ?? [], directory, file.budget))
  refuse(new TraceFiles(directory, file.budget).load(copy, countCopies(copy, mode)))
  const numbers = running?.(copy.name)?.numbers
  const expand = (input: LabInput) => {
    const { links, diagnostics: ofLinks } = placeLinkModules(features, input, directory)
    return { ofLinks, ...expandLab(features, { ...input, links }, mode, directory, numbers) }
  }
  const drawn = expand(copy)
  const migrated = drawn.complaints.length === 0 ? migrateLab(copy, drawn.topology, directory) : null
  const input = migrated?.input ?? copy
  const { topology: expanded, complaints: misfits, ofLinks } = input === copy ? drawn : expand(input)
  if (misfits.length === 0) refuse(chargeFlows(input.events ?? [], expanded.events ?? [], file.budget))
  const { nodes, code, diagnostics: ofNodes } = placeModules(features, input, expanded, directory)
  const events = expanded.events?.map(event => ('file' in event.options ? { ...event, directory } : event))
  const shareProcesses = mode === 'netns' && (input.shareProcesses || options.shareProcesses)
  const topology = {
    ...expanded,
    nodes,
    ...(shareProcesses ? { shareProcesses } : {}),
    ...(shareProcesses && input.shareModules ? { shareModules: true as const } : {}),
    ...(input.portOffset > 0 && { portOffset: input.portOffset }),
    ...(input.variables && { variables }),
    ...(code && { code }),
    ...(input.view && { view: input.view }),
    ...(events && { events }),
    ...(input.expect && { expect: input.expect.filter(word => word !== 'ignored') }),
    ...(input.expect?.includes('ignored') && { acceptsIgnored: true }),
  }
  const diagnostics = [...misfits, ...(migrated?.diagnostics ?? []), ...ofNodes, ...ofLinks]
  const report: ReportDiagnostic = (path, message) => void diagnostics.push({ path, message })
  const plumbed = input.view?.plumbing
  if (plumbed !== undefined && !nodes.some(node => node.name === plumbed))
    report(['view', 'plumbing'], `there is no node "${plumbed}"`)
  const placed = {
    ...topology,
    nodes: placeServices(features, input, topology, directory, report).map(node => ({
      ...node,
      ...hostField(node.name, input.nodes[node.name], directory, report),
    })),
  }
  refuse(diagnostics)
  // Node files can be built and checked only for a consistent lab.
  refuse(checkNodes(features, placed))
  if (input.modules === undefined) refuse(queueDiagnostics(input))
  const advice: LabDiagnostic[] = [
    ...unused.map(key => ({ path: ['variables', key], message: `is not used: write $${key} somewhere` })),
    ...distinct((migrated?.notices ?? []).map(asWritten)),
    ...unitlessNumbers(file.value),
    ...tinyBursts(file.value),
    ...droppedByEvents(input, placed),
  ]
  for (const { path, message } of advice) options.warn?.(formatProblem(name, file.problem(path, message)))
  const settings = ignoredSettings(features, placed, {
    file,
    input,
    asWritten,
    onMachines: options.onMachines ?? false,
  })
  return withIgnored(options.seed === undefined ? placed : { ...placed, seed: options.seed }, settings)
}

/**
 * Reads and validates a lab file, and returns the lab's topology.
 * @throws {@link StackError} if the file cannot be read, and the errors of {@link parseLab}
 */
export function readLab(features: Features, path: string, options: LabFileOptions = {}): Topology {
  return parseLab(features, path, readTextFile(path), { directory: dirname(path), ...options })
}

/** The text of a lab file, and its name in error messages. */
export interface LabSource {
  readonly name: string
  readonly text: string
}

/** Reads a lab's file again, for checks that report their diagnostics at a place in it. */
export function readInput(
  features: Features,
  source: string | LabSource,
  variables: Variables | undefined,
): ReturnType<typeof parseInput> {
  const { name, text } = typeof source === 'string' ? { name: source, text: readTextFile(source) } : source
  return parseInput(features, readWithVariables(features, name, text, variables).file)
}

/**
 * Checks a file's shape, applies its defaults and spells out its ranges. `refuse` reports diagnostics at their place in
 * the file.
 */
function parseInput(
  features: Features,
  file: ConfigFile,
): {
  input: LabInput
  refuse(complaints: readonly LabDiagnostic[]): void
  asWritten(complaint: LabDiagnostic): LabDiagnostic
} {
  const checked = file.check(labSchema(features), servicesInLab(features))
  file.refuse(chargeNodesAndLinks(checked, file.budget))
  const withDefaults = applyDefaults(features, checked, file.value as LabInput)
  const ofRanges: LabDiagnostic[] = []
  const { input, asWritten: inRange } = expandRanges(
    withDefaults.input,
    (path, message) => void ofRanges.push({ path, message }),
  )
  file.refuse(ofRanges)
  const asWritten = (diagnostic: LabDiagnostic): LabDiagnostic => withDefaults.asWritten(inRange(diagnostic))
  return { input, asWritten, refuse: diagnostics => file.refuse(diagnostics.map(asWritten)) }
}

/** The nodes of a range, and those that inherit a key, share a place in the file. */
const distinct = (notes: readonly LabDiagnostic[]): LabDiagnostic[] => [
  ...new Map(notes.map(note => [JSON.stringify(note), note])).values(),
]

function labMode(mode: string): LabMode {
  if (mode === 'netns' || mode === 'inproc' || mode === 'sim') return mode
  throw new StackError('ERR_BAD_ARGUMENT', `there is no mode ${mode}`, {
    hint: 'modes: netns, inproc, sim',
  })
}
