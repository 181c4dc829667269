import danso.Danso;
import danso.Danso.Result;
import java.util.List;

/** The model of go-register in Java. Copy it into the tests of `danso new app NAME --lang java`. */
record Register(int value) {
    List<Register> read(Result<Integer> result) {
        return result.expect(value, this);
    }

    List<Register> write(int written) {
        return List.of(new Register(written));
    }

    List<Register> swap(int[] change, Result<Boolean> result) {
        return value == change[0] ? result.expect(true, new Register(change[1])) : result.expect(false, this);
    }

    public static void main(String[] args) throws Exception {
        Danso.serveModel(new Register(0));
    }
}
