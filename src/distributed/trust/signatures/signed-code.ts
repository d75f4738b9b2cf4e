/** The one gate through which a node with `modules.trusted` gets a user's code. */

import { realpathSync } from 'node:fs'
import { basename, dirname, resolve } from 'node:path'
import type {
  CodeGate,
  CodeSource,
  FileLocator,
  PreparedImport,
  SignedFiles,
  SigningConfig,
  VerifiedModule,
} from '../../../node/base/code-source.ts'
import type { Disk } from '../../../stack/machine/disk.ts'
import { prepareVerified } from './memory-import.ts'
import type { SigningKey } from './minisign.ts'
import { LIST_SUFFIX, readPublicKey, readSignedFiles, SIGNATURE_SUFFIXES } from './signed-files.ts'
import { LoadedVersions } from './versions.ts'

/** Finds the signature beside the given path, and the further files from the real one, as Node finds imports. */
export function locateBeside(path: string): FileLocator {
  const own = ['', LIST_SUFFIX, ...SIGNATURE_SUFFIXES].map(suffix => basename(path) + suffix)
  return relative => resolve(dirname(own.includes(relative) ? path : realpathSync(path)), relative)
}

export class SignedCode implements CodeGate {
  private readonly keys: readonly SigningKey[]
  private readonly versions: LoadedVersions
  private readonly allowsOlder: boolean
  /** The digest that was last reported for each name. The list of versions bounds it. */
  private readonly reported = new Map<string, string>()
  private readonly onLoaded: ((signed: SignedFiles) => void) | null

  /**
   * @param directory - base for relative paths
   * @param onLoaded - null for a trial before the node starts, which remembers no version
   * @throws StackError if a key cannot be read
   */
  constructor(config: SigningConfig, directory: string, disk: Disk, onLoaded: SignedCode['onLoaded']) {
    this.keys = config.trusted.map(key => readPublicKey(key, directory))
    this.versions = new LoadedVersions(disk, resolve(directory, config.versions))
    this.allowsOlder = config.allowOlder
    this.onLoaded = onLoaded
  }

  private async verify(displayPath: string, locate: FileLocator, allowsOlder: boolean): Promise<SignedFiles> {
    const signed = await readSignedFiles(displayPath, locate, this.keys)
    if (!allowsOlder) await this.versions.refuseOlder(signed)
    return signed
  }

  private async recordVersion(signed: SignedFiles, allowsOlder: boolean): Promise<void> {
    if (this.onLoaded === null) return
    await this.versions.record(signed, allowsOlder)
    // Each task of a job is verified anew, so report only changes.
    const name = signed.claims.name ?? signed.file
    if (this.reported.get(name) !== signed.digest) this.onLoaded(signed)
    this.reported.set(name, signed.digest)
  }

  async admit(displayPath: string, locate: FileLocator): Promise<SignedFiles> {
    const signed = await this.verify(displayPath, locate, this.allowsOlder)
    await this.recordVersion(signed, this.allowsOlder)
    return signed
  }

  async admitModule(path: string): Promise<VerifiedModule> {
    return asModule(path, await this.admit(path, locateBeside(path)))
  }

  /** Remembers the version only after the import, so that a broken new version does not lock out the working one. */
  async prepare(path: string, allowsOlder = this.allowsOlder): Promise<PreparedImport> {
    const signed = await this.verify(path, locateBeside(path), allowsOlder)
    const { url, run } = prepareVerified(asModule(path, signed))
    return {
      url,
      run: async () => {
        const exported = await run()
        await this.recordVersion(signed, allowsOlder)
        return exported
      },
    }
  }

  /** A source that accepts older versions. */
  get allowingOlder(): CodeSource {
    return { prepare: path => this.prepare(path, true) }
  }
}

function asModule(path: string, { contents, digest }: SignedFiles): VerifiedModule {
  const locate = locateBeside(path)
  const files = new Map([...contents].map(([relative, bytes]) => [realpathSync(locate(relative)!), bytes]))
  const [real] = files.keys()
  // Two paths could lead to one file only if links changed meanwhile. The signed file keeps its own bytes then.
  files.set(real!, contents.get(basename(path))!)
  return { path: real!, digest, files }
}
