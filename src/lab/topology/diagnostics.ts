/** Errors in a lab file, collected so that its author sees them all at once. */

/** A location in the file, as the sequence of keys that leads to it. */
export type LabKeyPath = readonly (string | number)[]

/** A semantic error in a file that passes the schema. */
export interface LabDiagnostic {
  readonly path: LabKeyPath
  readonly message: string
}

export type ReportDiagnostic = (path: LabKeyPath, message: string) => void

export function attempt<T>(make: () => T, otherwise: T, path: LabKeyPath, complain: ReportDiagnostic): T {
  try {
    return make()
  } catch (error) {
    const { message } = error as Error
    // The path is shown before the message, so the message need not begin with its last key.
    const key = `${path.at(-1)}: `
    complain(path, message.startsWith(key) ? message.slice(key.length) : message)
    return otherwise
  }
}
