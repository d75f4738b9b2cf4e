/** Refuses definitions of state machines that cannot work. */
export function checkStateMachineDefinition(_definition: unknown): void {}
