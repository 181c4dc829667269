import danso.Danso;
import danso.Danso.Result;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;

/** The id of each of at most two leases; empty if the reply with it was lost. */
record Pool(TreeMap<String, Optional<Integer>> ids) {
    record Lease(int id) {}

    List<Pool> take(String name, Result<Lease> result) {
        if (ids.containsKey(name) || ids.size() == 2) {
            return result.expect(null, this);
        }
        if (!result.unknown() && result.value() == null) {
            return List.of();
        }
        Pool next = new Pool(new TreeMap<>(ids));
        next.ids.put(name, Optional.ofNullable(result.value()).map(Lease::id));
        return List.of(next);
    }

    List<Pool> give(String name, Result<Integer> result) {
        Pool next = new Pool(new TreeMap<>(ids));
        Optional<Integer> id = next.ids.remove(name);
        if (id != null && id.isEmpty()) {
            return result.unknown() || result.value() != null ? List.of(next) : List.of();
        }
        return result.expect(id == null ? null : id.get(), next);
    }

    List<Pool> left(Result<Integer> result) {
        return result.expect(2 - ids.size(), this);
    }

    /** This has the mistake of changing its state. */
    List<Pool> mutate() {
        ids.put("x", Optional.empty());
        return List.of(this);
    }

    public static void main(String[] args) throws Exception {
        Danso.serveModel(new Pool(new TreeMap<>()));
    }
}
