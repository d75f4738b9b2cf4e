/**
 * Finds all that a valid lab file asks for, and that its mode cannot honour. Such a file can still be read, for
 * example to remove its lab. `refuseIgnored` keeps it from running.
 */
import { impairEntries, orphanImpairKeys } from '../../node/config/impair-entries.ts'
import { eventPaths, splitWords } from '../../node/config/impair-words.ts'
import { declaredServices } from '../../node/config/services.ts'
import { type ConfigFile, NO_FILE } from '../../node/config/yaml-reader.ts'
import type { Features } from '../../node/features.ts'
import type { IgnoredSetting } from '../../stack/base/ignored-setting.ts'
import { labHooks } from '../lab-feature.ts'
import type { LabDiagnostic } from '../topology/diagnostics.ts'
import { HOST_REPLACED } from '../topology/ignored.ts'
import type { LabMode } from '../topology/mode.ts'
import type { LabInput } from '../topology/schema.ts'
import type { LabAction, Topology } from '../topology/topology.ts'
import { canPlay } from './events/real-time-actions.ts'
import { ineffectiveKeys, mergeDuplicates } from './key-support.ts'

export interface ReadFile {
  readonly file: ConfigFile
  /** The content with its defaults and ranges spelt out. */
  readonly input: LabInput
  /** Moves a diagnostic about `input` to its place in the file. */
  asWritten(complaint: LabDiagnostic): LabDiagnostic
  readonly onMachines: boolean
}

function ineffectiveShareModules(
  { shareModules }: LabInput,
  { mode, shareProcesses }: Topology,
): LabDiagnostic[] {
  const message = 'has no effect without "shareProcesses" or --share-processes'
  return mode === 'netns' && shareModules && !shareProcesses ? [{ path: ['shareModules'], message }] : []
}

/** A link's values are laid over those of `defaults`, and an event with `keep=yes` over both. */
function ineffectiveLinkValues(written: LabInput): LabDiagnostic[] {
  const keepEvents = eventPaths(written).filter(([, values]) => 'keep' in values)
  const all = impairEntries(written)
  const defaults = all.filter(([path]) => path[0] === 'defaults' && path[1] === 'link')
  return orphanImpairKeys(written, path => [
    ...keepEvents,
    ...(path[0] === 'links' ? defaults : path[0] === 'defaults' ? all : []),
  ])
}

/** With `keep=yes`, only the link's values at that time can tell. */
const ineffectiveEventValues = (written: LabInput): LabDiagnostic[] =>
  eventPaths(written).flatMap(([path, impair]) =>
    'keep' in impair ? [] : orphanImpairKeys({ impair }).map(({ message }) => ({ path, message })),
  )

function realTimeServices(features: Features, { nodes }: LabInput): LabDiagnostic[] {
  const names = declaredServices(features).flatMap(([name, { needsRealTime }]) => (needsRealTime ? name : []))
  const message = 'has no effect in mode sim; it needs --mode inproc or netns'
  return Object.entries(nodes).flatMap(([node, keys]) =>
    names
      .filter(name => (keys?.services as Record<string, unknown> | undefined)?.[name])
      .map(name => ({ path: ['nodes', node, 'services', name], message })),
  )
}

const unplayableEvents = (features: Features, { events = [] }: LabInput, mode: LabMode): LabDiagnostic[] =>
  events.flatMap((event, i) =>
    Object.entries(event).flatMap(([when, text]) => {
      const action = splitWords(text)[0] as LabAction
      const message = `"${action}" cannot be played in mode ${mode}; it needs --mode sim`
      return canPlay(features, action, mode) ? [] : { path: ['events', i, when], message }
    }),
  )

function replacedHosts({ mode, nodes }: Topology): LabDiagnostic[] {
  const message = `is a kernel host, and ${HOST_REPLACED}; it needs --mode netns`
  const hosts = mode === 'netns' ? [] : nodes.filter(({ kind }) => kind === 'linux')
  return hosts.map(({ name }) => ({ path: ['nodes', name, 'kind'], message }))
}

export function ignoredSettings(
  features: Features,
  topology: Topology,
  { file, input, asWritten, onMachines }: ReadFile,
): IgnoredSetting[] {
  const written = file.value as LabInput
  const { mode } = topology
  const setting = ({ path, message }: LabDiagnostic): IgnoredSetting => {
    const { line, column, where: location } = file.problem(path, message)
    return {
      place: location,
      text: message,
      ...(file.name !== NO_FILE && { position: `${file.name}:${line}:${column}` }),
    }
  }
  const always = [
    ...ineffectiveLinkValues(written),
    ...ineffectiveShareModules(input, topology),
    ...ineffectiveKeys(features, written, mode, onMachines),
    ...labHooks(features).flatMap(feature => feature.ignoredInLab?.(written, mode) ?? []),
    ...mergeDuplicates(mode === 'sim' ? realTimeServices(features, input) : []).map(asWritten),
  ]
  const inPlay = [
    ...ineffectiveEventValues(written),
    ...mergeDuplicates(unplayableEvents(features, input, mode), () => '').map(asWritten),
    ...mergeDuplicates(replacedHosts(topology)).map(asWritten),
  ]
  return [...always.map(setting), ...inPlay.map(one => ({ ...setting(one), onlyInPlay: true }))]
}
