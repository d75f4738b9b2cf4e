/*
 * A bank whose accounts are objects: whoever gets a reference to one calls it. docs/distributed/cluster-services.md#remote-objects tells more.
 */

/* To an object that has the interface ACCOUNT. */
typedef opaque account<128>;

program BANK {
  version BANK_V1 {
    /* Opens an account. */
    account OPEN(void) = 1;
  } = 1;
} = 0x20000301;

program ACCOUNT {
  version ACCOUNT_V1 {
    /* Returns the balance. */
    int DEPOSIT(int) = 1;

    /* @idempotent */
    int BALANCE(void) = 2;
  } = 1;
} = 0x20000302;
