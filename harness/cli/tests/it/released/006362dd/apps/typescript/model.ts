import { expect, serveModel, type Result } from "./danso.js";

/** The state of one seat: its user, or null if it is free. */
type Seat = number | null;

// Each method is an operation. It returns the states that can follow if the service gave this
// result, and none if the result is wrong.
serveModel<Seat>("Seat", null, {
  hold(seat, user: number, result: Result<string>) {
    return seat === null ? expect(result, "held", user) : expect(result, "taken", seat);
  },
  cancel(seat, user: number, result: Result<string>) {
    return seat === user ? expect(result, "cancelled", null) : expect(result, "not yours", seat);
  },
  look(seat, _: null, result: Result<Seat>) {
    return expect(result, seat, seat);
  },
});
