/** The file with Linux's answers. */

/** Raise it when the file's shape or the words of `describeFrame` change. */
export const FORMAT = 1
export const RECORDING = new URL('linux.json', import.meta.url)

/** The frames that a host sent, in words, by the name of the step. */
export type Answers = Readonly<Record<string, readonly string[]>>

export interface Recording {
  readonly format: number
  readonly kernel: string
  readonly scenes: Readonly<Record<string, { readonly digest: string; readonly steps: Answers }>>
}
