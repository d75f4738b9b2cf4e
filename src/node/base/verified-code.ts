/** The results of a `CodeGate`: files whose signature it has verified. */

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
