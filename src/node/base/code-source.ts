/** The source of users' code, if it is not Node's own `import`. A node with `modules.trusted` gets all of it from a feature. */

import type { Disk } from '../../stack/machine/disk.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import type { AuditAction } from '../../stack/transport/audit.ts'

/** The part of a node file's `modules` that concerns signatures. */
export interface SigningConfig {
  /** Public keys, or the paths of their files. */
  readonly trusted: readonly string[]
  readonly allowOlder: boolean
  /** Path of the file with the versions that were loaded last. */
  readonly versions: string
}

export interface PreparedImport {
  /** The module's name in stack traces. */
  readonly url: string
  run(): Promise<Record<string, unknown>>
}

/** Loads a user's module in place of Node's own `import`. */
export interface CodeSource {
  prepare(path: string): Promise<PreparedImport>
}

/** A source that refuses code without a trusted signature, and versions older than the one loaded last. */
export interface CodeGate extends CodeSource {
  readonly allowingOlder: CodeSource
  /** Verifies a program and remembers its version. @throws StackError `ERR_ACCESS` */
  admit(shown: string, locate: FileLocator): Promise<SignedFiles>
  /** Like {@link admit}, for a module that another thread imports. */
  admitModule(path: string): Promise<VerifiedModule>
}

/** The running node behind a gate. */
export interface GatedNode {
  readonly runtime: Runtime
  readonly disk: Disk
  /** Writes to the audit log. Null on a processor that remembers no versions and reports no loads. */
  readonly audit: ((action: AuditAction) => void) | null
}

/** Checks signatures, which the core cannot. */
export interface CodeVerifier {
  /** Returns a key of `modules.trusted` as one word. `given` is the key, or the path of its file. @throws StackError */
  readKeyWord(given: string, directory: string): string
  /** Opens the loader of signed code. `node` is null for a trial before the start. @throws StackError */
  openGate(config: SigningConfig, directory: string, node: GatedNode | null): Promise<CodeGate>
}

/** The statements of a signer in the trusted comment. */
export interface SignedClaims {
  /** Version of the comment's format; absent in the comments of other tools. */
  readonly putnext?: string
  /** Time of signing, in seconds since 1970. */
  readonly timestamp?: string
  /** Name of the signed file, without its folder. */
  readonly file?: string
  /** Length of the signed file, in bytes. */
  readonly size?: string
  readonly name?: string
  readonly version?: string
  /** Result of `module check`. */
  readonly check?: string
  /** SHA-256 of the list of further files, in hexadecimal. */
  readonly files?: string
}

export interface SignedFiles {
  /** Name of the signed file, without its folder. */
  readonly file: string
  readonly keyId: string
  /** The trusted comment; empty for a signature of signify. */
  readonly comment: string
  readonly claims: SignedClaims
  /** The verified bytes of the signed file and its further files, by their paths from its folder. */
  readonly contents: ReadonlyMap<string, Uint8Array>
  /** SHA-256 that identifies all of `contents`, in hexadecimal. */
  readonly digest: string
}

/** Maps a file's path from the signed file's folder to its place on the disk; null if there is no such file. */
export type FileLocator = (relative: string) => string | null

/** Verified files in a form that can be sent to a thread. */
export interface VerifiedModule {
  /** Absolute path of the signed file, without symbolic links. */
  readonly path: string
  readonly digest: string
  /** The bytes of all files, by such paths. */
  readonly files: ReadonlyMap<string, Uint8Array>
}
