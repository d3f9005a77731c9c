// older.cpp - `older DESCRIPTORS DAEMON PORT-FILE`: a daemon of an older version, played by today's behind it.
//
// It knows the API of that version (DESCRIPTORS: what protoc --descriptor_set_out wrote of it) and no more. Fields that
// came later go neither way, a call that came later is unimplemented, a value that came later is refused as it was
// then. So today's client meets a daemon of that version, and today's daemon is told no more than a client of that
// version says. Serves until it is killed.
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/dynamic_message.h>
#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>

#include <atomic>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "syzygy/rpc/status.pb.h"

namespace syzygy {
namespace {

namespace pb = google::protobuf;

class Version {
 public:
  explicit Version(const std::string& path) {
    pb::FileDescriptorSet files;
    std::ifstream in(path, std::ios::binary);
    bool whole = files.ParseFromIstream(&in);
    for (const auto& file : files.file()) whole = whole && pool_.BuildFile(file) != nullptr;
    if (!whole) throw std::runtime_error(path + " is no FileDescriptorSet");
  }

  // "/syzygy.v1.Coordinator/Join"; null: that version had no such call.
  [[nodiscard]] const pb::MethodDescriptor* call(const std::string& path) const {
    const auto slash = path.rfind('/');
    return pool_.FindMethodByName(path.substr(1, slash - 1) + "." + path.substr(slash + 1));
  }

  // What that version would read of it. `unknown` is set to the words in which it refused a value.
  grpc::ByteBuffer read(const pb::Descriptor* type, const grpc::ByteBuffer& bytes, std::string& unknown) {
    std::vector<grpc::Slice> slices;
    std::string text;
    if (bytes.Dump(&slices).ok()) {
      for (const auto& slice : slices) text.append(reinterpret_cast<const char*>(slice.begin()), slice.size());
    }
    const std::unique_ptr<pb::Message> message(factory_.GetPrototype(type)->New());
    static_cast<void>(message->ParseFromString(text));
    message->DiscardUnknownFields();
    unknown = unknown_value(*message, "");
    const grpc::Slice slice(message->SerializeAsString());
    return {&slice, 1};
  }

 private:
  static std::string unknown_value(const pb::Message& message, const std::string& path) {
    const auto* reflection = message.GetReflection();
    std::vector<const pb::FieldDescriptor*> fields;
    reflection->ListFields(message, &fields);
    for (const auto* field : fields) {
      const int count = field->is_repeated() ? reflection->FieldSize(message, field) : 1;
      for (int i = 0; i < count; ++i) {
        const std::string here =
            path + std::string(field->name()) + (field->is_repeated() ? "[" + std::to_string(i) + "]" : "");
        if (field->cpp_type() == pb::FieldDescriptor::CPPTYPE_MESSAGE) {
          auto found = unknown_value(field->is_repeated() ? reflection->GetRepeatedMessage(message, field, i)
                                                          : reflection->GetMessage(message, field),
                                     here + ".");
          if (!found.empty()) return found;
        } else if (field->cpp_type() == pb::FieldDescriptor::CPPTYPE_ENUM) {
          const int value = field->is_repeated() ? reflection->GetRepeatedEnumValue(message, field, i)
                                                 : reflection->GetEnumValue(message, field);
          if (field->enum_type()->FindValueByNumber(value) == nullptr) {
            return here + " has the value " + std::to_string(value) + ", which this daemon does not know";
          }
        }
      }
    }
    return "";
  }

  pb::DescriptorPool pool_;
  pb::DynamicMessageFactory factory_{&pool_};
};

grpc::Status refused(const std::string& why) {
  rpc::Status rich;
  rich.set_code(grpc::StatusCode::INVALID_ARGUMENT);
  rich.set_message(why);
  rpc::ErrorInfo info;
  info.set_reason("ENUM_UNKNOWN");
  info.set_domain("syzygy");
  auto* detail = rich.add_details();
  detail->set_type_url("type.googleapis.com/google.rpc.ErrorInfo");
  detail->set_value(info.SerializeAsString());
  return {grpc::StatusCode::INVALID_ARGUMENT, why, rich.SerializeAsString()};
}

// One call: a question from the caller, passed on; one answer or many, passed back. Frees itself when both sides have
// done with it.
class Relay {
 public:
  Relay(Version& version, grpc::GenericStub& daemon, grpc::GenericCallbackServerContext& context)
      : version_(version), call_(version.call(context.method())) {
    if (call_ == nullptr) {
      caller_.Finish({grpc::StatusCode::UNIMPLEMENTED, ""});
      return;
    }
    asking_.set_deadline(context.deadline());
    daemon.PrepareBidiStreamingCall(&asking_, context.method(), {}, &daemon_);
    caller_.StartRead(&question_);
  }
  grpc::ServerGenericBidiReactor* caller() { return &caller_; }

 private:
  struct Caller final : grpc::ServerGenericBidiReactor {
    explicit Caller(Relay& owner) : relay(owner) {}
    void OnReadDone(bool ok) override { relay.ask(ok); }
    void OnWriteDone(bool ok) override {
      if (!ok) relay.asking_.TryCancel();
      relay.daemon_.StartRead(&relay.answer_);
    }
    void OnCancel() override { relay.asking_.TryCancel(); }
    void OnDone() override { relay.release(); }
    Relay& relay;
  };
  struct Daemon final : grpc::ClientBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer> {
    explicit Daemon(Relay& owner) : relay(owner) {}
    void OnReadDone(bool ok) override {
      if (!ok) return RemoveHold();
      std::string ignored;
      relay.answer_ = relay.version_.read(relay.call_->output_type(), relay.answer_, ignored);
      relay.caller_.StartWrite(&relay.answer_);
    }
    void OnDone(const grpc::Status& status) override {
      relay.caller_.Finish(status);
      relay.release();
    }
    Relay& relay;
  };

  void ask(bool ok) {
    std::string unknown = ok ? "" : "no question came";
    if (ok) question_ = version_.read(call_->input_type(), question_, unknown);
    if (!unknown.empty()) return caller_.Finish(refused(unknown));
    users_ = 2;
    daemon_.AddHold();  // until every answer has been passed on
    daemon_.StartWriteLast(&question_, {});
    daemon_.StartRead(&answer_);
    daemon_.StartCall();
  }
  void release() {
    if (--users_ == 0) delete this;
  }

  Version& version_;
  const pb::MethodDescriptor* call_;
  grpc::ClientContext asking_;
  grpc::ByteBuffer question_, answer_;
  std::atomic<int> users_{1};
  Caller caller_{*this};
  Daemon daemon_{*this};
};

class Service final : public grpc::CallbackGenericService {
 public:
  Service(Version& version, const std::string& daemon)
      : version_(version), daemon_(grpc::CreateChannel(daemon, grpc::InsecureChannelCredentials())) {}
  grpc::ServerGenericBidiReactor* CreateReactor(grpc::GenericCallbackServerContext* context) override {
    return (new Relay(version_, daemon_, *context))->caller();
  }

 private:
  Version& version_;
  grpc::GenericStub daemon_;
};

}  // namespace
}  // namespace syzygy

int main(int count, char** arguments) {
  if (count != 4) {
    std::cerr << "older DESCRIPTORS DAEMON PORT-FILE\n";
    return 2;
  }
  syzygy::Version version(arguments[1]);
  syzygy::Service service(version, arguments[2]);
  int port = 0;
  grpc::ServerBuilder builder;
  builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
  builder.RegisterCallbackGenericService(&service);
  const auto server = builder.BuildAndStart();
  const std::string file = arguments[3];
  std::ofstream(file + ".new") << port << "\n";
  std::filesystem::rename(file + ".new", file);
  server->Wait();
}
