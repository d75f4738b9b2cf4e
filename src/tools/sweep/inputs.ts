/** The labs of a sweep, and hashes of the files from which they come, so that results of two versions never mix. */

import { readFileSync, statSync } from 'node:fs'
import { dirname, relative, resolve } from 'node:path'
import { type LabFileOptions, parseLab } from '../../lab/file/lab-file.ts'
import type { Topology } from '../../lab/topology/topology.ts'
import type { Features } from '../../node/features.ts'
import { importedNames } from '../../node/modules/imported-paths.ts'
import type { IgnoredSetting } from '../../stack/base/ignored-setting.ts'
import { readTextFile } from '../../stack/host/file/text-file.ts'
import { type RunInput, sha256 } from './input-state.ts'
import { namedInputs } from './named-inputs.ts'
import { OVERRIDING_OPTIONS, splitOverridden } from './overridden.ts'
import { type Combination, changesNothing, type SweepPlan } from './plan.ts'
import { changedDuringSweep } from './saved-inputs.ts'

const SCRIPT_IN_JSON = /"([^"]+\.[cm]?[jt]s)"/g
/** Endings that `require` tries. */
const SUFFIXES = ['', '.js', '.json', '/index.js']

function hashOfFile(path: string): string | null {
  try {
    return statSync(path).isFile() ? sha256(readFileSync(path)) : null
  } catch {
    return null
  }
}

export class SweepInputs {
  private readonly features: Features
  private readonly file: string
  private readonly text: string
  private readonly fileHash: string | null
  readonly directory: string
  private readonly options: LabFileOptions
  /** Hashes of modules and of the files that they import, by path. */
  private readonly scripts = new Map<string, string>()
  /** Hashes of the tables of flow sizes, by path. */
  private readonly tables = new Map<string, string>()
  /** Hashes of the expanded labs, which contain their traces and filter rules. */
  private readonly labs = new Map<Combination, string>()
  /** The same without what the sweep itself sets, so that equal hashes mean equal experiments. */
  private readonly experiments = new Map<Combination, string>()
  /** For each option of workloads, hashes of the settings that it replaces, and of the rest of the experiments. */
  private readonly overrides = OVERRIDING_OPTIONS.map(option => ({
    option,
    replaced: new Map<Combination, string>(),
    rest: new Map<Combination, string>(),
  }))
  private readonly named = new Map<string, RunInput>()
  private latest: readonly [Combination, Topology] | null = null

  constructor(features: Features, file: string, options: LabFileOptions) {
    this.features = features
    this.file = file
    this.text = readTextFile(file)
    this.fileHash = hashOfFile(file)
    this.directory = resolve(dirname(file))
    this.options = options
  }

  /** @throws ConfigError for a wrong lab; StackError if it differs from that of an earlier call */
  labOf(variables: Combination): Topology {
    if (this.latest?.[0] === variables) return this.latest[1]
    const topology = parseLab(this.features, this.file, this.text, {
      ...this.options,
      directory: this.directory,
      variables,
    })
    const json = JSON.stringify(topology)
    // Without the folder, so that a sweep can go on after its files have moved.
    const hash = sha256(json.replaceAll(`"${this.directory}`, '"'))
    if ((this.labs.get(variables) ?? hash) !== hash)
      throw changedDuringSweep(`a file that ${this.file} names`)
    this.labs.set(variables, hash)
    for (const [, path] of json.matchAll(SCRIPT_IN_JSON)) this.addScript(resolve(this.directory, path!))
    for (const { sizes, options } of topology.events ?? [])
      if (sizes !== undefined) this.addTable(resolve(this.directory, options['sizes']!))
    if (!this.experiments.has(variables)) {
      this.addExperiment(variables, topology)
      for (const input of namedInputs(topology, this.directory, this.hasScripts))
        this.named.set(input.join(), input)
    }
    this.latest = [variables, topology]
    return topology
  }

  /**
   * Finds the variables whose values all give the same lab.
   * Call it when all combinations have been read.
   */
  findUnusedVariables(values: SweepPlan['values']): readonly IgnoredSetting[] {
    return Object.keys(values)
      .filter(name => values[name]!.length > 1 && changesNothing(name, this.experiments))
      .map(name => ({ place: `--set ${name}`, text: 'has no effect: all its values give the same lab' }))
  }

  /** The variables that change only settings which the workloads replace. Other traffic may still use these. */
  findOverriddenVariables(values: SweepPlan['values']): Map<string, IgnoredSetting> {
    const found = new Map<string, IgnoredSetting>()
    for (const name of Object.keys(values))
      for (const { option, replaced, rest } of this.overrides)
        if (!changesNothing(name, replaced) && changesNothing(name, rest))
          found.set(name, {
            place: `--set ${name}`,
            text: `has no effect: ${option}= of the events overrides it`,
          })
    return found
  }

  private addExperiment(variables: Combination, topology: Topology): void {
    const hashOf = (lab: object): string => sha256(JSON.stringify({ ...lab, variables: null, seed: null }))
    this.experiments.set(variables, hashOf(topology))
    for (const { option, replaced, rest } of this.overrides) {
      const [values, lab] = splitOverridden(topology, option)
      replaced.set(variables, hashOf({ values }))
      rest.set(variables, hashOf(lab))
    }
  }

  private addTable(path: string): void {
    const hash = this.tables.has(path) ? null : hashOfFile(path)
    if (hash !== null) this.tables.set(path, hash)
  }

  private addScript(path: string): void {
    const hash = this.scripts.has(path) ? null : hashOfFile(path)
    if (hash === null) return
    this.scripts.set(path, hash)
    for (const imported of importedNames(readFileSync(path, 'utf8')).filter(name => /^\.\.?\//.test(name)))
      for (const name of [imported.replace(/js$/, 'ts'), ...SUFFIXES.map(suffix => imported + suffix)])
        this.addScript(resolve(dirname(path), name))
  }

  /** The files and programs that the labs read so far name. */
  get namedInputs(): RunInput[] {
    return [...this.named.values()]
  }

  get hasScripts(): boolean {
    return this.scripts.size > 0
  }

  /** Each run reads these files anew. @throws StackError if one was edited */
  checkFiles(): void {
    if (hashOfFile(this.file) !== this.fileHash) throw changedDuringSweep(this.file)
    for (const [path, hash] of [...this.scripts, ...this.tables])
      if (hashOfFile(path) !== hash) throw changedDuringSweep(path)
  }

  /** The hashes of all labs that were read so far. */
  hashes(): { files: Record<string, string>; labs: string } {
    const files = [[resolve(this.file), sha256(this.text)] as const, ...this.scripts, ...this.tables]
    return {
      files: Object.fromEntries(files.map(([path, hash]) => [relative(this.directory, path), hash])),
      labs: sha256([...this.labs.values()].join()),
    }
  }
}
