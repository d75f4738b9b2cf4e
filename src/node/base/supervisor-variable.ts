/** Environment variable that gives a node in a child process the process id of its supervisor. */
export const SUPERVISOR_VARIABLE = 'PUTNEXT_KEEPER'
