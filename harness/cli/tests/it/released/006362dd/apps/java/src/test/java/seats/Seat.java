package seats;

import danso.Danso;
import danso.Danso.Result;
import java.util.List;

/**
 * The state of one seat: its owner, or 0 if it is free. Each method is an operation. It returns the
 * states that can follow if the service gave this result, and none if the result is wrong.
 */
record Seat(int owner) {
    List<Seat> hold(int user, Result<String> result) {
        return owner == 0 ? result.expect("held", new Seat(user)) : result.expect("taken", this);
    }

    List<Seat> cancel(int user, Result<String> result) {
        return owner == user ? result.expect("cancelled", new Seat(0)) : result.expect("not yours", this);
    }

    List<Seat> look(Result<Integer> result) {
        return result.expect(owner, this);
    }

    public static void main(String[] args) throws Exception {
        Danso.serveModel(new Seat(0));
    }
}
